/* policy_first: the rules of the policy that a prefix gets first. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_FIRST_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_FIRST_H

#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_shape.h"

struct policy_first {
    const char *network, *name;
    const struct note_key *owner;
    struct policy_shape shape;
    bool is_for_keys;
    json_t *factors; /* of every stage, or NULL for a policy that admits nobody */
};

json_t *policy_first_rules(const struct policy_first *first); /* as from policy_draft_tree; NULL without memory */

/* Does it claim a prefix, admit nobody, and lack the signature of that prefix's owner? */
bool policy_first_awaits_owner(const struct document *policy);
/* Is this exactly the policy without workloads that `add --team` would write for the prefix that it claims? Such a
 * policy hides nothing, so its owner may sign it, or a version that follows from it, without reading it.
 * During a replacement, the policy may also fit the nodes that will remain. */
bool policy_first_is_empty(const struct document *policy, const struct root *root, const struct document *roster);

bool policy_first_is_for_keys(const struct policy *policy); /* Is signing its only operation? */

bool policy_first_is_being_replaced(const struct roster *roster, const char *node); /* it has a successor */

#endif
