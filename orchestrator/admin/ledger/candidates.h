/* candidates: finds the device and the secret behind a log entry's commitments by trying all known ones. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_CANDIDATES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_CANDIDATES_H

#include "orchestrator/admin/ledger/history.h"

/* A possible value of a commitment TH(label, salt, a, b); see node/store/salts.h. The views and the name are valid
 * until candidates_free. */
struct candidate {
    struct bytes a, b; /* a device's id and key hash; a secret's owner and id */
    const char *name;  /* the device's, or the secret's operation */
};

struct candidates;
/* Collects candidates from the history's inventories, the shelf, the directory `envelopes` and client.yaml. Returns
 * With a `name`, the candidates for secrets are only the secret of that name for each known owner. */
struct candidates *candidates_new(struct history *h, const char *name);
/* Returns the candidates for that name. They are valid until the next call of candidates_secret. */
const struct candidate *candidates_named(const struct candidates *c, size_t *ret_count);
/* Adds the secrets that the node at this control socket holds. */
void candidates_ask(struct candidates *c, const struct client_node *node);
/* Returns the secret's newest envelope on the shelf, or NULL. With a lazy history, it asks this node once for it. */
const struct document *candidates_envelope(struct candidates *c, const char *node,
                                           const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN]);
void candidates_free(struct candidates *c);

/* These return NULL if no candidate matches. A result is valid until the next call of the same function. */
const struct candidate *candidates_device(struct candidates *c, struct bytes salt, const uint8_t hash[HASH_LEN]);
const struct candidate *candidates_secret(struct candidates *c, struct bytes salt, const uint8_t hash[HASH_LEN]);

#endif
