/* older_workload: decides when a workload below level 9 cannot know which version of a secret is current.
 *
 * Such a workload ignores what hardware keys sign. Visits and requests for documents apply the same rule. */
#ifndef ENFILADE_NODE_RELEASE_OLDER_WORKLOAD_H
#define ENFILADE_NODE_RELEASE_OLDER_WORKLOAD_H

#include "node/release/visit.h"

/* Returns true if the root accepts signatures that this peer cannot verify. `root` may be NULL. */
bool older_workload_is(const struct document *root, const struct visit_peer *peer);
/* Returns true if it must get no version of a secret that has `d` as its record or as its current version. */
bool older_workload_is_misled(const struct document *root, const struct document *d);
/* Sets *err to the cause and its remedy, which name no workload and no secret. Returns ERR_REVOKED. */
int older_workload_explain(const struct visit_peer *peer, struct err *err);

/* Returns true if this workload's request must be denied, and notes the workload for `network status`. It loads
 * nothing, so call it after papers_find has loaded the secrets. */
bool older_workload_check_fetch(const struct node *n, const struct visit_peer *peer,
                                const struct msg_get_documents *request);

#endif
