/* policy_label: names a policy in a message by the prefix that it belongs to.
 *
 * A stored name such as `carol` is often that of the first owner, and does not say what the policy protects. A command
 * that a message tells the user to type needs the stored name, or prefix_policies_target. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_LABEL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_LABEL_H

#include "orchestrator/admin/analysis/prefix_policies.h"

/* Returns "the policy of shop/" for a prefix's own policy, and "the old policy carol of shop/" for an old one. Any
 * other is "policy NAME", as is one that the set lacks, and that of the prefix which covers all names. */
struct description policy_label(const struct prefix_policies *s, const char *policy);
struct description policy_label_capital(const struct prefix_policies *s, const char *policy); /* to begin a sentence */
/* The same for one message, among the shelf's policies in force. */
struct description policy_label_on(const struct shelf *shelf, const char *policy);

#endif
