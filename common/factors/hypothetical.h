/* hypothetical: describes an imaginary workload, so that tools can evaluate a policy as a node would. */
#ifndef ENFILADE_COMMON_FACTORS_HYPOTHETICAL_H
#define ENFILADE_COMMON_FACTORS_HYPOTHETICAL_H

#include "common/factors/approvals.h"
#include "common/factors/evidence_set.h"
#include "common/factors/spiffe.h"
#include "common/factors/vouched.h"

#define HYPOTHETICAL_APPROVERS_MAX 64

struct hypothetical { /* a zeroed struct is a guest without evidence, at the address :: in 1970 */
    uint64_t at_ms;
    uint8_t address[16];
    struct device device; /* its id is "" if it is not enrolled */
    bool has_ca;
    uint8_t ca[HASH_LEN];
    char spiffe_id[SPIFFE_ID_MAX + 1]; /* "" if it has none */
    struct appraise_evidence evidence[EVIDENCE_SET_MAX];
    size_t evidence_count;
    const struct approver *approvers[HYPOTHETICAL_APPROVERS_MAX]; /* borrowed; the people who approved */
    size_t approver_count;
    struct vouchers vouchers;
    char secret_name[256]; /* of the secret that it asks for, or "" */

    name_text names[HYPOTHETICAL_APPROVERS_MAX]; /* storage for hypothetical_facts */
    const char *secret_names[1];                 /* likewise */
};

/* Adds evidence that barely meets `want` and, if possible, meets none of `others` (see reference_example). Returns
 * ERR_FULL or ERR_NOMEM. */
MUST_CHECK int hypothetical_add_evidence(struct hypothetical *s, const struct reference *want,
                                         const struct reference *const *others, size_t other_count);
/* Returns the facts that a node would have in a stage with this tree. They borrow from s until the next call. */
struct appraise_facts hypothetical_facts(struct hypothetical *s, const struct factor *tree);
void hypothetical_done(struct hypothetical *s);

#endif
