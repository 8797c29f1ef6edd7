/* exposure_report: for `network status`, lists the secrets and keys that the owner key alone could move to a weaker
 * template. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_EXPOSURE_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_EXPOSURE_REPORT_H

#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/json.h"

struct exposure_report { /* zeroed at first; indexed like the configuration's nodes */
    struct message *answers[CONFIG_NODES_MAX];
    int codes[CONFIG_NODES_MAX]; /* why there is no answer */
    const char *names[CONFIG_NODES_MAX];
    size_t count;
};

/* Asks every node of this host, because one node may hold the envelope of a key that is in another node's token. */
void exposure_report_query(struct exposure_report *x, const struct client_config *c);
void exposure_report_done(struct exposure_report *x);
/* A caller that has the answers already uses this in place of the two functions above. It borrows the answer, and
 * ignores one that is NULL or empty. */
void exposure_report_add(struct exposure_report *x, const char *node, struct message *answer);

/* Is a generation of this envelope exposed? */
bool exposure_report_has(const struct exposure_report *x, struct bytes owner, struct bytes id);
/* These print each envelope once, or each key with its node, and then the remedy. They print nothing if there are none.
 */
void exposure_report_print_envelopes(const struct exposure_report *x, FILE *out);
void exposure_report_print_keys(const struct exposure_report *x, FILE *out);
void exposure_report_print_gaps(const struct exposure_report *x, FILE *out); /* what the nodes have not reported */
void exposure_report_print(const struct exposure_report *x, FILE *out);      /* all three */
/* Writes the JSON keys `exposed_envelopes`, `unprotected_keys` and `exposure_checked` of one node. */
void exposure_report_json(const struct exposure_report *x, size_t node, struct json *j);

#endif
