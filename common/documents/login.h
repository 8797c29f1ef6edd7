/* login: the text that a person signs to log in at nodes, and the rights that a key has there.
 *
 * The text names the key of the person's TLS certificate, so a node that receives it cannot use it at another node.
 * One signature serves all nodes, because a hardware token may ask for a touch each time. Rights decide only who may
 * read and send. Nodes accept a document for its signatures, whoever sends it. */
#ifndef ENFILADE_DOCUMENTS_LOGIN_H
#define ENFILADE_DOCUMENTS_LOGIN_H

#include "common/documents/shelf.h"

#define LOGIN_LIFETIME_MS_MAX (3600u * 1000u) /* how far in the future Login.expires_ms may be */
#define LOGIN_TEXT_MAX 256u

/* Each right is one bit. */
enum login_right {
    LOGIN_READ = 1,     /* documents, pending items, and a node's state and logs */
    LOGIN_AUDIT = 2,    /* salts and explanations of denials, which identify devices and secrets */
    LOGIN_PUBLISH = 4,  /* sending documents and pending items */
    LOGIN_OWNER = 8,    /* reservations, payloads, salts and denials of its own secrets */
    LOGIN_STATUS = 16,  /* reservations for the status, and the lease */
    LOGIN_ROLE = 32,    /* the key has one of the root's roles */
    LOGIN_INVITED = 64, /* a pending item names the key as a reader */
    LOGIN_BUILDS = 128, /* sending build statements and issuer keys; for their signers */
};

/* Returns a view into `ret`. key_hash is the SHA-256 of the SPKI in the client's TLS certificate. */
struct bytes login_text(const char *network, const uint8_t key_hash[HASH_LEN], uint64_t expires_ms,
                        char ret[LOGIN_TEXT_MAX]);

#endif
