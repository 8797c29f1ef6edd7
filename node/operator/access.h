/* access: verifies logins, and computes a caller's rights from the current documents. */
#ifndef ENFILADE_NODE_OPERATOR_ACCESS_H
#define ENFILADE_NODE_OPERATOR_ACCESS_H

#include "node/base/caller.h"
#include "node/release/visit.h"

enum access_proof {
    ACCESS_CERTIFICATE,  /* only its TLS certificate */
    ACCESS_INTRODUCTION, /* it knows the hash of a root */
    ACCESS_KEY,          /* a Login by a person's key */
    ACCESS_NODE_LEAF,    /* a Login by a node's TLS key, which that node's operator can obtain */
};

struct access { /* what the other end of a TLS connection has proved */
    struct visit_peer peer;
    enum access_proof proof;
    uint8_t id[HASH_LEN]; /* the person's key, or the SHA-256 of the node's identity certificate */
    uint64_t expires_ms;  /* of the login */
};

/* Verifies an Introduce or a Login, and records it in *a. Errors: ERR_VERSION (the node has no status), ERR_NOT_FOUND
 * (no root has that hash), ERR_FORMAT, ERR_SIGNATURE, ERR_EXPIRED (also for an expiry too far ahead), ERR_REFUSED (the
 * key has no rights). */
MUST_CHECK int access_prove(const struct node *n, const struct message *m, struct access *a);
bool access_has_expired(const struct node *n, const struct access *a);
/* Returns bits of enum login_right and the further ones of caller.h. */
unsigned access_rights(const struct node *n, const struct access *a, bool admits_guests);
/* The same, but it may leave out rights that this request cannot use. */
unsigned access_rights_for(const struct node *n, const struct access *a, bool admits_guests, enum message_type request);

#endif
