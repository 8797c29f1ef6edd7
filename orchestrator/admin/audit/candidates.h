/* candidates: the devices and secrets that are known here, tried against an entry's commitments. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_CANDIDATES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_CANDIDATES_H

#include "orchestrator/admin/audit/history.h"

/* What a commitment may be to: TH(label, salt, a, b), see node/store/salts.h. The views and the name
 * live until candidates_free. */
struct candidate {
    struct bytes a, b; /* a device's id and key hash; a secret's owner and id */
    const char *name;  /* the device's, or the secret's operation */
};

struct candidates;
/* Those of the history's inventories, the shelf, the documents' folder `envelopes`, and client.yaml. NULL: no memory.
 */
struct candidates *candidates_new(const struct history *h);
/* Adds those that the node at this control socket holds. */
void candidates_ask(struct candidates *c, const char *socket);
void candidates_free(struct candidates *c);

/* NULL: none opens it. Valid until the next call for the same kind. */
const struct candidate *candidates_device(struct candidates *c, struct bytes salt, const uint8_t hash[HASH_LEN]);
const struct candidate *candidates_secret(struct candidates *c, struct bytes salt, const uint8_t hash[HASH_LEN]);

#endif
