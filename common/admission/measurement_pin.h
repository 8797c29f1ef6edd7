/* measurement_pin: the measurement that a stage of an envelope is sealed to, against evidence and policy. Pure.
 *
 * A measurement is what `policy reference` suggests in hex: image, configuration and registers, not firmware levels or
 * keys. A pin only narrows a policy. Evidence of another measurement is put aside before the factors are judged, so the
 * very piece that meets the policy has the pinned values. */
#ifndef ENFILADE_COMMON_ADMISSION_MEASUREMENT_PIN_H
#define ENFILADE_COMMON_ADMISSION_MEASUREMENT_PIN_H

#include "common/documents/stages.h"

bool measurement_pin_supports(const struct evidence_format *f); /* it measures the workload itself */
bool measurement_pin_is_enforceable(
    const struct factor *tree); /* the tree cannot be met without evidence of such a format */

/* Refuses those pieces of such formats that the pin lacks, or has with other values. Without a pin, none. */
void measurement_pin_filter(const struct pin *pin, struct appraise_evidence *all, size_t count);
/* Adds those that a TPM must quote for it. */
void measurement_pin_registers(const struct pin *pin, const char *format, struct registers *to);

/* Adds the measurement in c; pin->values has room for PIN_VALUES_MAX. ERR_EVIDENCE: there is none; ERR_FULL. */
MUST_CHECK int measurement_pin_add(struct pin *pin, const struct evidence_format *f, const struct claims *c,
                                   struct err *err);

#endif
