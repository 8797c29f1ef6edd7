/* wants: which evidence the factors of a stage ask a workload for. */
#ifndef ENFILADE_ORCHESTRATOR_WANTS_H
#define ENFILADE_ORCHESTRATOR_WANTS_H

#include "common/factors/factor.h"
#include "orchestrator/attest/attesters.h"

/* Adds each known format that the order lacks, with the registers that this tree reads. */
void wants_add(const struct factor *tree, struct attest_order *order);
/* The formats of the tree of which the result has nothing: "snp, tdx", or "". */
void wants_unmet(const struct factor *tree, const struct attest_result *r, name_text ret);

#endif
