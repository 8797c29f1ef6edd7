/* exposure_report: for `network status`, the secrets and keys that the owner key alone could move to a weaker template.
 */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_EXPOSURE_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_EXPOSURE_REPORT_H

#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/json.h"

struct exposure_report { /* zeroed; by the place of each node in the configuration */
    struct message *answers[CONFIG_NODES_MAX];
    int codes[CONFIG_NODES_MAX]; /* why there is no answer */
};

/* Asks every node of this host: one may hold the envelope of a key that is in the token of another. */
void exposure_report_query(struct exposure_report *x, const struct client_config *c);
void exposure_report_done(struct exposure_report *x);

/* Is a generation of this envelope exposed? */
bool exposure_report_has(const struct exposure_report *x, struct bytes owner, struct bytes id);
/* Each envelope once, each key with its node, and what to do; nothing when there is none. */
void exposure_report_print(const struct exposure_report *x, const struct client_config *c);
/* The keys `exposed_envelopes`, `unprotected_keys` and `exposure_checked` of one node. */
void exposure_report_json(const struct exposure_report *x, size_t node, struct json *j);

#endif
