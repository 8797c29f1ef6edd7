/* hypothetical: a workload that is made up, as the facts that a node would have of it. */
#ifndef ENFILADE_COMMON_FACTORS_HYPOTHETICAL_H
#define ENFILADE_COMMON_FACTORS_HYPOTHETICAL_H

#include "common/factors/approvals.h"
#include "common/factors/evidence_set.h"
#include "common/factors/vouched.h"

#define HYPOTHETICAL_APPROVERS_MAX 64

struct hypothetical { /* zeroed: a guest at ::, in 1970, who shows nothing */
    uint64_t at_ms;
    uint8_t address[16];
    struct device device; /* id "": not enrolled */
    bool has_ca;
    uint8_t ca[HASH_LEN];
    struct appraise_evidence evidence[EVIDENCE_SET_MAX];
    size_t evidence_count;
    const struct approver *approvers[HYPOTHETICAL_APPROVERS_MAX]; /* borrowed; their keys signed */
    size_t approver_count;
    struct vouchers vouchers;

    name_text names[HYPOTHETICAL_APPROVERS_MAX]; /* hypothetical_facts' own */
};

/* It shows genuine evidence that just meets `want`, and if possible none of `others`
 * (reference_example). ERR_FULL, ERR_NOMEM. */
MUST_CHECK int hypothetical_add_evidence(struct hypothetical *s, const struct reference *want,
                                         const struct reference *const *others, size_t other_count);
/* As a node of the stage with this tree has them; they borrow from s until the next call. */
struct appraise_facts hypothetical_facts(struct hypothetical *s, const struct factor *tree);
void hypothetical_done(struct hypothetical *s);

#endif
