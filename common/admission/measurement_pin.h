/* measurement_pin: checks evidence and policies against the measurement that a stage of an envelope is pinned to.
 *
 * A measurement consists of the hex values that `policy reference` suggests: the image, its configuration and the
 * registers, but not firmware levels or keys. A pin can only narrow a policy. Evidence with another measurement is
 * rejected before the factors are evaluated, so the same piece of evidence must both meet the policy and have the
 * pinned values. It does no I/O. */
#ifndef ENFILADE_COMMON_ADMISSION_MEASUREMENT_PIN_H
#define ENFILADE_COMMON_ADMISSION_MEASUREMENT_PIN_H

#include "common/documents/document.h"

/* Returns whether evidence of this format measures the workload itself, so that it can be pinned. */
bool measurement_pin_supports(const struct evidence_format *f);
/* Returns whether the tree cannot be met without evidence of such a format. */
bool measurement_pin_is_enforceable(const struct factor *tree);
/* Checks that for each stage of the sharing that has a pin. Errors: ERR_POLICY. */
MUST_CHECK int measurement_pin_check_template(const struct envelope_sharing *sharing, const struct policy *p,
                                              const struct policy_template *t, struct err *err);

/* Rejects each piece of evidence in such a format that has other values than the pin, or whose format the pin does not
 * cover. It does nothing if the pin is empty. */
void measurement_pin_filter(const struct measurement_pin *pin, struct appraise_evidence *all, size_t count);
/* Adds to `to` the registers that a TPM must quote for this pin. */
void measurement_pin_registers(const struct measurement_pin *pin, const char *format, struct registers *to);

/* Adds the measurement in these claims to the pin. pin->values has space for PIN_VALUES_MAX. Errors: ERR_EVIDENCE if
 * the claims contain no measurement, ERR_FULL. */
MUST_CHECK int measurement_pin_add(struct measurement_pin *pin, const struct evidence_format *f, const struct claims *c,
                                   struct err *err);

#endif
