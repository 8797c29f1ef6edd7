/* reference_compare: compares what references accept, without evidence, for the tools that analyse policies. */
#ifndef ENFILADE_COMMON_EVIDENCE_REFERENCE_COMPARE_H
#define ENFILADE_COMMON_EVIDENCE_REFERENCE_COMPARE_H

#include "common/evidence/reference.h"

/* Returns true only if all evidence that meets `a` also meets `b`. Both must have known formats. */
bool reference_implies(const struct reference *a, const struct reference *b);

/* A claim that has only one value on a machine at a time, such as a measurement or a register. */
struct pin {
    size_t rule;
    const struct value_list *values; /* includes the register's index */
};
#define PINS_MAX 96
size_t reference_pins(const struct reference *want, struct pin ret[PINS_MAX]);

/* Builds claims that barely meet `want`, with every caveat that it allows. From each list it picks a value that none of
 * `others` lists, if there is one. The caller calls claims_done, also after ERR_NOMEM. */
MUST_CHECK int reference_example(const struct reference *want, const struct reference *const *others,
                                 size_t other_count, struct claims *ret);

#endif
