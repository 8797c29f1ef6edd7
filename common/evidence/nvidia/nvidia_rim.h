/* nvidia_rim: NVIDIA's signed manifests of reference values (TCG RIM: SWID with XML-DSig).
 *
 * Only enfilade-manifest is linked with this: nodes read no XML. */
#ifndef ENFILADE_EVIDENCE_NVIDIA_RIM_H
#define ENFILADE_EVIDENCE_NVIDIA_RIM_H

#include "common/evidence/kit/field.h"

bool nvidia_rim_init(void); /* once */
/* Verifies it at q->now_ms, and adds a list of hex values to `to` for each active measurement, by
 * its index in a report. ERR_EVIDENCE, also when `to` has that index already. */
MUST_CHECK int nvidia_rim_read(struct verification *q, struct bytes xml, json_t *to);

#endif
