/* needed_evidence: lists the evidence that the factors of a stage require from a workload. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_NEEDED_EVIDENCE_H
#define ENFILADE_ORCHESTRATOR_WALK_NEEDED_EVIDENCE_H

#include "common/factors/factor.h"
#include "orchestrator/attest/attesters.h"

/* Adds each known format that the order does not have yet, with the registers that these factors check. */
void needed_evidence_add(const struct factor *tree, struct attest_order *order);
/* Lists the required formats that the result lacks, such as "snp, tdx". The text is empty if there are none. */
void needed_evidence_missing(const struct factor *tree, const struct attest_result *r, name_text ret);

#endif
