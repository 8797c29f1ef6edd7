/* returning_node: checks that a removed node that comes back from a backup will continue its log, and not fork it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_RETURNING_NODE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_RETURNING_NODE_H

#include "orchestrator/admin/change/change.h"
#include "orchestrator/admin/change/change_words.h"
#include "orchestrator/client/remote/remote.h"

/* Checks each removed node that the change adds again, or whose revocation it lifts. r is NULL without a connection.
 *
 * Returns ERR_CONFIG if other keys would take over the node's name. Unless accepts_risk is set, it also returns
 * ERR_CONFIG if the node's mirrors could let it start without all of its log. */
MUST_CHECK int returning_node_check(const struct change *c, struct remote *r, bool accepts_risk, struct err *err);
/* Tells a signer of each such risk that this machine sees, whatever the planner has accepted. */
void returning_node_describe(const struct change *c, struct remote *r, struct change_words *w);

#endif
