/* pcr_alternatives: edits a policy's JSON tree so that it admits workloads with new PCR values.
 *
 * `values` is like {"pcrs.7": HEX}. In each stage, a workload gets a copy of its closest factor with these values.
 * Workloads whose copies are equal share an alternative, which lists their names. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PCR_ALTERNATIVES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PCR_ALTERNATIVES_H

#include "orchestrator/admin/analysis/pcr_factors.h"

#define PCR_ROOM_ADVICE                                                                                                \
    "A policy has room for 32 sets of PCR values, or fewer if it has other conditions. Hosts share a set if they use " \
    "Secure Boot or the signed image (manual: Admit hosts after an update)"

enum pcr_need {
    PCR_NEEDS_NOTHING, /* no factor for this workload has other values */
    PCR_NEEDS_SIGNER,  /* the same, except for PCRs that `builds` or `pcr11_keys` governs, which get no new value */
    PCR_HAS_COPY,      /* each stage that has a factor to copy has the copy too */
    PCR_NEEDS_COPY,
};

/* Only reads the policy. The object `pinned`, which may be NULL, gets those values that the copies list. Without
 * memory, it may get fewer. */
enum pcr_need pcr_alternatives_check(json_t *policy, const char *workload, json_t *values, json_t *pinned);
/* `workloads` maps names to values. Where room is lacking, these workloads lose their earlier alternatives, the oldest
 * first. The result may still exceed a policy's limits. Returns false if memory runs out. */
bool pcr_alternatives_add(json_t *policy, json_t *workloads);

struct pcr_newcomer {
    const char *workload;
    json_t *values;     /* empty without a TPM; a value may also be a list */
    json_t *source;     /* NULL, or the factor that has these values elsewhere; its other keys are added */
    bool may_be_weaker; /* it may lack a TPM, or PCRs that the policy pins for the others */
    bool replaces;      /* it enters only in place of alternatives that name it, and check no TPM or fewer PCRs */
    /* Unless this is NULL, the stages that change lose the names that it selects. */
    bool (*must_leave)(const void *arg, const char *name);
    const void *arg;
};

/* Admits a workload that the policy need not name yet, with all of its values and the conditions that the others have.
 * The result may exceed a policy's limits. Errors: ERR_EVIDENCE if it would be checked less than the others,
 * ERR_CONFIG if there is no clear place, ERR_NOMEM. */
MUST_CHECK int pcr_alternatives_enter(json_t *policy, const struct pcr_newcomer *newcomer, struct err *err);

#endif
