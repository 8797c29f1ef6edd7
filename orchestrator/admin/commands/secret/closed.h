/* closed: says why no workload can open a version now, however many nodes serve. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_CLOSED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_CLOSED_H

#include "orchestrator/admin/remote/remote.h"

/* These two find out, without a round trip of their own, whether any policy is closed. Call the first before
 * remote_sync, and the second after it. */
void closed_ask_early(struct remote *r);
bool closed_is_any_policy(struct remote *r);

/* Returns 0 if no reason is known. Otherwise the text of the error can follow the word "because". Without `asks_nodes`,
 * it reads only the documents. */
MUST_CHECK int closed_check(struct remote *r, const struct document *policy, const struct document *envelope,
                            bool asks_nodes, struct err *err);

#endif
