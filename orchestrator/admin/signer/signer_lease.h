/* signer_lease: holds the lease of a majority of the nodes, which makes this signer the active one. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_LEASE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_SIGNER_SIGNER_LEASE_H

#include "orchestrator/client/remote/remote.h"

#define SIGNER_LEASE_MS 10000u

struct signer_lease {
    uint8_t holder[16]; /* random; it identifies this process */
    char name[65];      /* of this signer's key in the root */
    char other[65];     /* the active signer's name as the nodes report it, or ""; printable ASCII */
    bool is_held;
    uint64_t next_request_ms; /* monotonic */
};

MUST_CHECK int signer_lease_init(struct signer_lease *l, struct err *err);
/* Call this after each successful remote_sync. It takes or extends the lease when that is due, and sets is_held.
 * ERR_USAGE: the root does not have the remote's key as a status key. */
MUST_CHECK int signer_lease_poll(struct signer_lease *l, struct remote *r, struct err *err);
/* Gives the lease up, and does not ask for it again for pause_ms. */
void signer_lease_release(struct signer_lease *l, struct remote *r, uint64_t pause_ms);

#endif
