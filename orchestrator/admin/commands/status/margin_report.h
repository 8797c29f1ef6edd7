/* margin_report: for `network status`, reports how many more node failures each envelope tolerates. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_MARGIN_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_MARGIN_REPORT_H

#include "orchestrator/cli/cli.h"

/* Both functions ask every node of this host. For each envelope they use the newest generation, and the worst answer
 * about it. `lost` lists additional nodes to treat as failed. */

/* Prints the worst few envelopes that have lost a member, and the remedy. Prints nothing if there are none. */
void margin_report_summary(const struct client_config *c, const struct cli_list *lost);
/* Prints all envelopes, worst first. Returns the exit code, which is 4 if one cannot be opened or no node answers. */
int margin_report_list(const struct client_config *c, const struct cli_list *lost, bool json);

#endif
