/* earlier_refusals: finds for each request the refusals of other requests from its workload or for any of its secrets.
 */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_EARLIER_REFUSALS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_EARLIER_REFUSALS_H

#include "orchestrator/admin/commands/approve/inbox.h"

/* Sets `refusals` of each request, from the inbox's verified and unexpired notes. A node can withhold a refusal, so an
 * empty list does not show that there is none. */
void earlier_refusals_find(struct inbox *d, const struct document *status);

#endif
