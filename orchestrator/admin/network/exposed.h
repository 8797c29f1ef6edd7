/* exposed: for `network status`, the secrets and keys that the owner key alone could move to a weaker template. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_EXPOSED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_EXPOSED_H

#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/json.h"

struct exposed { /* zeroed; by the place of each node in the configuration */
    struct message *answers[CONFIG_NODES_MAX];
    int codes[CONFIG_NODES_MAX]; /* why there is no answer */
};

/* Asks every node of this host: one may hold the envelope of a key that is in the token of another. */
void exposed_ask(struct exposed *x, const struct client_config *c);
void exposed_done(struct exposed *x);

/* Is a generation of this envelope exposed? */
bool exposed_has(const struct exposed *x, struct bytes owner, struct bytes id);
/* Each envelope once, each key with its node, and what to do; nothing when there is none. */
void exposed_print(const struct exposed *x, const struct client_config *c);
/* The keys `exposed_envelopes`, `unprotected_keys` and `exposure_checked` of one node. */
void exposed_put(const struct exposed *x, size_t node, struct json *j);

#endif
