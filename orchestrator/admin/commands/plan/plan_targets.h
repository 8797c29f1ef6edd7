/* plan_targets: finds the drafts that a prefix or `policy/NAME` in the arguments of `add` and `remove` stands for. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_TARGETS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_TARGETS_H

#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"

#define PLAN_BY_HAND "To edit the policies by hand, run `enfilade plan --export network.yaml`"

/* The owner signs whatever a plan makes of such a policy, so it counts as planned. */
bool plan_targets_awaits_owner(const struct document *policy, const struct root *root, const struct document *roster);
/* Initialises the set with the final root, and the policies that are in force after the plan as it stands. It is
 * invalid once a draft has been edited. */
void plan_targets_open_policies(const struct planning *p, struct prefix_policies *ret);
void plan_targets_open_with_halted(const struct planning *p, struct prefix_policies *ret);
struct description plan_targets_label(const struct planning *p, const char *policy); /* see policy_label.h */

/* Returns the draft of the prefix's own policy or of policy/NAME, or NULL if no such policy is in force. */
struct planned_policy *plan_targets_resolve(const struct planning *p, const struct prefix_policies *s,
                                            const char *target);

/* Sets ERR_CONFIG with the reason why the prefix has no policy of its own. `others` has alternatives, or is "". */
MUST_CHECK int plan_targets_explain_absence(const struct planning *p, const struct prefix_policies *s,
                                            const struct root_owner *o, const char *others, struct err *err);

struct plan_targets { /* in the plan's memory, without duplicates */
    struct planned_policy **at;
    size_t count;
};

/* Resolves options->access->targets to policies in force. A prefix without its own must share another target's.
 * ERR_CONFIG. */
MUST_CHECK int plan_targets_find(struct planning *p, struct plan_targets *ret, struct err *err);
/* The same with the prefixes' old policies, and with halted ones. A prefix without any is left out. */
MUST_CHECK int plan_targets_find_with_old(struct planning *p, struct plan_targets *ret, struct err *err);
/* Adds those of one target. `to` is zeroed at first. */
MUST_CHECK int plan_targets_add(struct planning *p, const char *target, struct plan_targets *to, struct err *err);
bool plan_targets_include(const struct plan_targets *targets, const char *policy);

#endif
