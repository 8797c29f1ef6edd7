/* new_checks: copies workloads, with what they must meet, from the policies in force into one from `policy new`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_CHECKS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_CHECKS_H

#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/commands/policy/new_defaults.h"
#include "orchestrator/cli/description.h"

struct new_checks {
    json_t *alternatives;        /* [[FACTOR]], of which a workload must meet one; NULL if nothing was copied */
    bool has_own;                /* some are from the prefix's own policy */
    struct description policies; /* from which they come */
};

/* `own` is the prefix's policy, or NULL. It gives every condition but approvals and quotas. `patterns` is a list, or
 * NULL for all workloads of `own`. A pattern that `own` does not have gets the evidence that another prefix's policy
 * asks of it. Errors: ERR_USAGE if the policies are too complex, or if only some of the patterns have evidence. */
MUST_CHECK int new_checks_find(const struct new_defaults *network, const struct document *own, const json_t *patterns,
                               struct new_checks *ret, struct err *err);
void new_checks_done(struct new_checks *c); /* leaves it empty */
/* Appends them as items of a stage's `all`. */
void new_checks_write(const struct new_checks *c, struct buf *out);

#endif
