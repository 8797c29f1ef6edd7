/* fault_tolerance: turns the number of tolerated failures into a sentence. */
#include "orchestrator/admin/commands/files/fault_tolerance.h"
#include "common/walk/committee.h"
#include "orchestrator/admin/analysis/members.h"
#include <stdio.h>

static size_t nodes_to_tolerate_one(const struct document *policy)
{
    size_t nodes = 0;
    for (size_t i = 0; i < policy->policy.template_count; i++) {
        const struct policy_template *t = &policy->policy.templates[i];
        size_t own = 0;
        for (size_t s = 0; s < t->stage_count; s++)
            own += t->stages[s].need + 1;
        if (own > nodes)
            nodes = own;
    }

    enum audit_level level = tolerance_audit_level(policy);
    while (level != AUDIT_LOCAL && committee_quorum_for(level, nodes - 1) + 2 > nodes)
        nodes++;
    return nodes;
}

void fault_tolerance_print(const struct document *policy, const struct shelf *s)
{
    const struct document *roster = s != NULL ? shelf_roster(s) : NULL;
    if (roster == NULL) {
        fprintf(stderr,
                "enfilade: note: policy %s tolerates one node failure with %zu or more nodes; use --config to check it "
                "against the roster\n",
                policy->name, nodes_to_tolerate_one(policy));
        return;
    }

    const struct tolerance l = members_tolerance((struct members_request){policy, .roster = roster});
    if (l.margin > 0)
        fprintf(stderr, "enfilade: note: policy %s tolerates %d node failure%s: %s\n", policy->name, l.margin,
                l.margin > 1 ? "s" : "", l.why);
    else
        fprintf(stderr, "enfilade: warning: policy %s %s: %s; tolerating one failure takes at least %zu nodes\n",
                policy->name, l.margin == 0 ? "tolerates no node failure" : "opens nothing, even when all nodes are up",
                l.why, nodes_to_tolerate_one(policy));
}
