/* access_findings: finds the single people, and the smallest groups, who could read or destroy a secret. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_FINDINGS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_FINDINGS_H

#include "orchestrator/admin/analysis/access_ways.h"
#include "orchestrator/cli/description.h"

#define ACCESS_FINDINGS_MAX 32u
#define ACCESS_GROUPS_MAX 32u
#define ACCESS_NOBODY "No single person can read or destroy another's secret"
#define ACCESS_WITHIN_TEAM                                                                                             \
    "Within a team, whoever chooses a name's policy can read what a script puts there without --policy, if that "      \
    "policy admits a machine of theirs. An owner can also remove a secret, which the nodes delete unless another "     \
    "owner restores it in time."

/* ---- what one person can do to somebody else's secret */

struct access_finding {
    char who[NOTE_NAME_MAX + 1]; /* printable ASCII */
    const struct access_way *way;
    const char *fix; /* that of the way, unless it concerns only old policies */
    name_text first_policy, last_policy;
    size_t policy_count;
};

struct access_findings { /* a zeroed struct is empty */
    struct access_finding at[ACCESS_FINDINGS_MAX];
    size_t count;
    bool has_more;
};

/* Adds what one person can do to any secret of the policy. Add its secrets before those of the next policy. */
void access_findings_add_policy(struct access_findings *f, const struct access *a);
/* Adds what one person can do to this secret. The last three arguments and the errors are those of access_examine. */
MUST_CHECK int access_findings_add_secret(struct access_findings *f, struct access *a, const struct document *sealed,
                                          const struct envelope *effective, struct err *err);
/* Adds a finding that concerns one policy. */
void access_findings_add(struct access_findings *f, const struct access_finding *added);
/* Returns the finding with the same person and way, or NULL. */
const struct access_finding *access_findings_match(const struct access_findings *f, const struct access_finding *like);
/* Returns a text like "dave alone can read ..., by adding nodes of their own". It has no fix and no full stop. */
struct description access_findings_describe(const struct access_finding *f);

/* Returns sentences about the operators whom the root does not have, or "". It leaves out the nodes that `known`, which
 * may be NULL, lists with the same operator. */
struct description access_findings_unknown_operators(const struct root *root, const struct roster *roster,
                                                     const struct roster *known);

/* ---- which groups can read or destroy one secret */

struct access_groups {
    struct {
        struct access_group group;
        const struct access_way *way;
    } at[ACCESS_GROUPS_MAX];
    size_t count, total; /* all have the same size; `total` also counts those that did not fit */
    size_t searched;     /* every group of up to this size was tried */
};

/* Finds the smallest groups that can cause the effect. It tries one size after the other, and stops when it has found a
 * group or when the next size has too many combinations. */
void access_findings_smallest(const struct access *a, const struct envelope *envelope, enum access_effect effect,
                              struct access_groups *ret);

/* Is this the first finding which says that its person can read? */
bool access_findings_is_new_reader(const struct access_findings *f, size_t index);

#endif
