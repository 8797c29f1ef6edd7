/* dry_run: predicts the nodes' decisions about this workload, without asking them. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_DRY_RUN_H
#define ENFILADE_ORCHESTRATOR_CLI_DRY_RUN_H

#include "common/factors/evidence_set.h"
#include "orchestrator/attest/attesters.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/walk/open.h"

enum dry_run_state { DRY_RUN_READY, DRY_RUN_APPROVAL, DRY_RUN_MISSING };

/* Produces evidence as a walk would, and evaluates the template's factors locally. It adds diagnostics for missing
 * factors, required approvals, and factors that only a node can check. */
enum dry_run_state dry_run_template(struct enf *e, struct attesters *all, const struct policy_template *t,
                                    struct diagnostics *r);

#endif
