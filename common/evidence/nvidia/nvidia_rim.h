/* nvidia_rim: reads NVIDIA's signed manifests of reference values (TCG RIM, which is SWID with XML-DSig).
 *
 * Only enfilade-manifest links this file, so nodes never parse XML. */
#ifndef ENFILADE_EVIDENCE_NVIDIA_RIM_H
#define ENFILADE_EVIDENCE_NVIDIA_RIM_H

#include "common/evidence/kit/field.h"

bool nvidia_rim_init(void); /* call it once */
/* Verifies the manifest at q->now_ms. For each active measurement, adds a list of hex values to `to` under the
 * measurement's index in a report. Adds its signer's id to the array `signers`.
 * Returns ERR_EVIDENCE, also if `to` already has that index. */
MUST_CHECK int nvidia_rim_read(struct verification *q, struct bytes xml, json_t *to, json_t *signers);

#endif
