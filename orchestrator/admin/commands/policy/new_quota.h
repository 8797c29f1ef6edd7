/* new_quota: divides a daily limit among the nodes, each of which counts alone. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_QUOTA_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_QUOTA_H

#include "orchestrator/admin/commands/policy/new_defaults.h"

struct new_quota {
    size_t stage;                   /* that has the factor */
    uint64_t count;                 /* of grants at each node; 0 if there is no quota */
    size_t node_count;              /* of all HSM nodes */
    uint64_t most;                  /* openings, whichever of those nodes have the shares */
    uint64_t certain, certain_down; /* openings of a secret that is put now: with all nodes, and without any one */
};

/* `policy` is the draft, and `limit` the text of --per-day. Errors: ERR_USAGE, ERR_NOMEM. */
MUST_CHECK int new_quota_divide(const struct new_defaults *network, const struct document *policy, const char *limit,
                                struct new_quota *ret, struct err *err);

#endif
