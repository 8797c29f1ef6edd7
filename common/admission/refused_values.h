/* refused_values: adds the values of refused evidence to a verdict, for `audit explain` and `plan --admit`.
 *
 * A factor's explanation has room for one value. The others follow the factors as rows of their own, so that the record
 * of a denial keeps its format. To make room in a large stage, the factors for other workloads are removed. Differences
 * that still do not fit are left out, and a quote is either complete or left out. */
#ifndef ENFILADE_COMMON_ADMISSION_REFUSED_VALUES_H
#define ENFILADE_COMMON_ADMISSION_REFUSED_VALUES_H

#include "common/admission/appraise.h"

/* The name of a row that is not met, with a further value that differs. */
#define REFUSED_VALUES_DIFFERENCE "difference"
/* The name of a row that is met, with a PCR that the workload's enrolled TPM has quoted for this visit. `actual` is
 * like "pcrs.7 = HEX", and `expected` is what refused_values_source writes. */
#define REFUSED_VALUES_QUOTED "quoted"
/* The first such row is "boot = NUMBER", with the TPM's reset count. */
#define REFUSED_VALUES_BOOT "boot"

/* `v` is what appraise returned for facts->tree. */
void refused_values_add(const char *policy, const struct appraise_facts *facts, struct appraise_verdict *v);
/* Appends "POLICY, attestation key HEX" to to->expected. */
void refused_values_source(const char *policy, const struct device *d, struct explanation *to);

#endif
