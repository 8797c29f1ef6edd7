/* reference_compare: what a reference lets in, told without evidence: for tools that reason about policies.
 */
#ifndef ENFILADE_COMMON_EVIDENCE_REFERENCE_COMPARE_H
#define ENFILADE_COMMON_EVIDENCE_REFERENCE_COMPARE_H

#include "common/evidence/reference.h"

/* True only if all evidence that meets a meets b. Both are of known formats. */
bool reference_implies(const struct reference *a, const struct reference *b);

/* A claim of which one machine has one value at a time: a measurement, a register. */
struct pin {
    size_t rule;
    const struct value_list *values; /* with the register's index */
};
#define PINS_MAX 96
size_t reference_pins(const struct reference *want, struct pin ret[PINS_MAX]);

/* Claims that just meet `want`, with every caveat that it allows. Of each list they have a value
 * that none of `others` lists, where there is one. claims_done is the caller's, also after
 * ERR_NOMEM. */
MUST_CHECK int reference_example(const struct reference *want, const struct reference *const *others,
                                 size_t other_count, struct claims *ret);

#endif
