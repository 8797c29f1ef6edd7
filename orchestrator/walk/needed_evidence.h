/* needed_evidence: which evidence the factors of a stage ask a workload for. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_NEEDED_EVIDENCE_H
#define ENFILADE_ORCHESTRATOR_WALK_NEEDED_EVIDENCE_H

#include "common/factors/factor.h"
#include "orchestrator/attest/attesters.h"

/* Adds each known format that the order lacks, with the registers that this tree reads. */
void needed_evidence_add(const struct factor *tree, struct attest_order *order);
/* The formats of the tree of which the result has nothing: "snp, tdx", or "". */
void needed_evidence_missing(const struct factor *tree, const struct attest_result *r, name_text ret);

#endif
