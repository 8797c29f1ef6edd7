/* describe_compared: the network and its policies before and after a change, for the files that compare access. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_COMPARED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_COMPARED_H

#include "orchestrator/admin/analysis/access.h"
#include "orchestrator/admin/analysis/pcr_entries.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/describe/describe.h"
#include <jansson.h>

enum side { BEFORE, AFTER, SIDES };

struct compared_policy {
    const struct document *version[SIDES]; /* NULL where it is not in force */
    bool has_new_rules;
    bool has_named_unchecked; /* describe_evidence has said which workloads pass without evidence */
    bool is_left_out;         /* of the change, which can affect only the prefixes that it protects */
    json_t *prefixes[SIDES];  /* {PREFIX: true}: the secrets that it protects, from describe_prefixes_find */
    json_t *old_versions;     /* {SECRET: the highest version} if describe_old_policy_is_affected */
    json_t *entries[SIDES];   /* of describe_evidence.c, which lists them when it needs them */
};

struct compared {
    const struct change *change;
    const struct shelf *live;
    struct remote *remote; /* may be NULL */
    struct access_network network[SIDES];
    struct prefix_policies in_force[SIDES];
    struct compared_policy *policies;
    size_t policy_count;
};

/* ---- describe_prefixes.c */

/* Fills in `prefixes`. A policy protects the prefix to which it belongs, and those that have stored versions under
 * it. Both sides use the prefixes of both roots, so that a prefix which is split off can be compared. */
void describe_prefixes_find(struct compared *k, struct change_words *w);
/* Warns where `put` can no longer choose a policy by itself. */
void describe_prefixes_for_put(const struct compared *k, struct change_words *w);

/* ---- describe_old_policies.c */

/* Is this an old policy after the change, which edits it, or edits, replaces or removes its prefix's own policy? */
bool describe_old_policy_is_affected(const struct compared *k, const char *policy);
void describe_old_policies(const struct compared *k, struct change_words *w);

/* ---- describe_lint.c */

MUST_CHECK int describe_lint(const struct compared *both, struct change_words *w, struct err *err);

/* ---- describe_new_values.c */

void describe_new_values(const struct compared *k, struct change_words *w);

/* ---- describe_evidence.c */

/* Says how the workloads that a changed policy names are checked, and where their PCR values come from. */
void describe_evidence(const struct compared *k, struct compared_policy *p, struct change_words *w);
/* Returns the name of another policy in force that has the same PCR values for this workload, or NULL. */
const char *describe_evidence_source(const struct compared *k, struct compared_policy *p, const char *workload);

/* Returns pcr_entries_names for that side. The result is borrowed. */
static inline json_t *compared_entries(struct compared_policy *p, enum side side)
{
    if (p->entries[side] == NULL)
        p->entries[side] = pcr_entries_names(p->version[side]);
    return p->entries[side];
}

/* ---- describe_stricter.c */

/* Does the policy name this workload, and stop admitting it without a TPM or with fewer PCRs? */
bool describe_stricter_applies(struct compared_policy *p, const char *workload);
/* `stricter` has {WORKLOAD: []} for those whose first TPM the inventory gains. It gets {WORKLOAD: [POLICY, the bits of
 * its PCRs]} for those that a policy checks more strictly. */
void describe_stricter(const struct compared *k, json_t *stricter, struct change_words *w);

/* ---- describe_approvers.c */

void describe_approvers(const struct compared *both, const struct compared_policy *p, struct change_words *w);

/* ---- describe_workloads.c */

void describe_workloads(const struct compared *k, struct change_words *w);

#endif
