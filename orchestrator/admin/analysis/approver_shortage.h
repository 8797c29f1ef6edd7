/* approver_shortage: finds the workloads whose requests too few people can still approve.
 *
 * An approver counts for a request unless their key is revoked, or the request comes from their own workload. The nodes
 * report a stage as closed only if the revocations alone leave too few. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_APPROVER_SHORTAGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_APPROVER_SHORTAGE_H

#include "orchestrator/admin/analysis/access_workloads.h"

struct approver_question {
    const struct document *inventory, *status, *policy;
    const struct envelope *envelope; /* restricts the templates, unless it is NULL */
    const struct note_key *revoking; /* these count as revoked too */
    size_t revoking_count;
};

struct approver_shortage {
    struct access_names requesters; /* whom the policy would otherwise admit */
    bool is_total;                  /* there are some, and it admits nobody else */
    unsigned able, needed;          /* for the requester who has the most approvers */
};

struct approver_shortage approver_shortage_find(const struct approver_question *q);
/* Returns sentences with the numbers and the remedy. The first begins in lower case, and the last has no full stop. */
struct description approver_shortage_describe(const struct document *root, const struct document *policy,
                                              const struct approver_shortage *s);

#endif
