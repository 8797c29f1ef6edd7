/* access_findings: finds the single people, and the smallest groups, who could read or destroy a secret. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_FINDINGS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_FINDINGS_H

#include "orchestrator/admin/analysis/access_ways.h"
#include "orchestrator/cli/description.h"

#define ACCESS_FINDINGS_MAX 32u
#define ACCESS_GROUPS_MAX 32u
#define ACCESS_NOBODY "No single person can read or destroy another's secret"

/* ---- one person, and the secret of another */

struct access_finding {
    char who[NOTE_NAME_MAX + 1]; /* printable ASCII */
    const struct access_way *way;
    name_text first_policy, last_policy;
    size_t policy_count;
};

struct access_findings { /* zeroed: none */
    struct access_finding at[ACCESS_FINDINGS_MAX];
    size_t count;
    bool has_more;
};

/* Adds what one person can do to this secret, or with NULL to any secret of the policy. Add the secrets of one policy
 * one after the other. */
void access_findings_add(struct access_findings *f, const struct access *a, const struct envelope *envelope);
/* Returns the finding with the same person and way, or NULL. */
const struct access_finding *access_findings_match(const struct access_findings *f, const struct access_finding *like);
/* "dave alone can read ..., by adding nodes of their own", without the fix and a full stop. */
struct description access_findings_describe(const struct access_finding *f);

/* ---- groups, and one secret */

struct access_groups {
    struct {
        struct access_group group;
        const struct access_way *way;
    } at[ACCESS_GROUPS_MAX];
    size_t count, total; /* all have the same size; `total` also counts those that did not fit */
    size_t searched;     /* every group of up to this size was tried */
};

/* The search ends at the first size that has a group, or when the next size has too many combinations. */
void access_findings_smallest(const struct access *a, const struct envelope *envelope, enum access_effect effect,
                              struct access_groups *ret);

#endif
