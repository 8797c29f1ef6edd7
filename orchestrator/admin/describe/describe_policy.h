/* describe_policy: the sentences about a policy's two versions that the signers and the audit share. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DESCRIBE_DESCRIBE_POLICY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DESCRIBE_DESCRIBE_POLICY_H

#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/change/change_types.h"
#include "orchestrator/admin/change/change_words.h"

/* Initialises a set for policy_label.h from one version, which may be NULL. Without the other policies of its time,
 * only a claim that an owner has signed shows whose policy it is. Call prefix_policies_done afterwards. */
void describe_policy_open_labels(const struct shelf *shelf, const struct document *policy, struct prefix_policies *ret);
/* Says which names the policy serves, if that differs. `before` may be NULL. */
void describe_policy_claim(const struct document *before, const struct document *next, struct change_words *w);
/* Says which checks and conditions differ. Errors: those of diff_each. */
MUST_CHECK int describe_policy_rules(const struct prefix_policies *labels, const struct change_document *d,
                                     struct change_words *w, struct err *err);
/* Lists all conditions of a policy. `reason` completes "in full, because". */
MUST_CHECK int describe_policy_in_full(const struct document *policy, const char *reason, struct change_words *w,
                                       struct err *err);

#endif
