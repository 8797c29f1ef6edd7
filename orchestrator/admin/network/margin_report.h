/* margin_report: for `network status`, which envelopes lean on lost nodes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_MARGIN_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_MARGIN_REPORT_H

#include "orchestrator/cli/cli.h"

/* Both ask every node of this host; of each envelope the newest generation counts, by the node that
 * knows worst. lost: nodes to count as lost. */

/* The worst few of those that lack a member, and what to do; nothing when there is none. */
void margin_report_summary(const struct client_config *c, const struct cli_list *lost);
/* All, the worst first. Returns the exit code: 4 when one cannot be opened, or nobody answers. */
int margin_report_list(const struct client_config *c, const struct cli_list *lost, bool json);

#endif
