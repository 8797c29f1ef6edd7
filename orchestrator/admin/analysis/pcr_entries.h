/* pcr_entries: finds the TPM factors by which a workload can pass a policy, and compares their PCR values. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PCR_ENTRIES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PCR_ENTRIES_H

#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_leaves.h"

/* Stands for the callers that need no name, such as the machines of a fleet. */
#define PCR_ENTRIES_UNNAMED "*"

struct pcr_entries { /* it borrows from the policy, in whose order it has each set of values once */
    const struct reference *at[POLICY_LEAVES_MAX];
    size_t count;
};

/* `workload` is a name or a pattern, or NULL for all factors but those of fleets. The first argument may be NULL. */
void pcr_entries_of_tree(const struct factor *tree, const char *workload, struct pcr_entries *ret);
void pcr_entries_of(const struct document *policy, const char *workload, struct pcr_entries *ret);

/* Adds {NAME: true} for each name and pattern in the tree, which may be NULL. */
void pcr_entries_add_patterns(const struct factor *tree, json_t *to);
/* Returns {WORKLOAD: true} for the exact names, without the placeholder. `policy` may be NULL. */
json_t *pcr_entries_names(const struct document *policy);
bool pcr_entries_is_named(const struct document *policy, const char *workload); /* among those */

bool pcr_entries_has(const struct pcr_entries *list, const struct reference *values);
bool pcr_entries_include(const struct pcr_entries *list, const struct pcr_entries *part);
/* Does one of the policies accept each set of values that `part` has for the workload? Only a policy that has exactly
 * this name counts. Each may be NULL. */
bool pcr_entries_cover(const struct document *policy, const struct document *other, const struct document *part,
                       const char *workload);
bool pcr_entries_pin(const struct document *policy, const char *workload); /* it names it, with a TPM factor */

uint32_t pcr_entries_listed(const struct reference *values); /* a bit for each PCR of the SHA-256 bank */
/* Returns a bit for each PCR that both list, and for which `now` has a value that `was` lacks. */
uint32_t pcr_entries_changed(const struct reference *was, const struct reference *now);
/* Returns those PCRs that have only one value, like {"pcrs.7": HEX}. */
json_t *pcr_entries_values(const struct reference *values);

#endif
