/* dry_run: what the nodes would say to this workload, as far as it can tell without asking them. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_DRY_RUN_H
#define ENFILADE_ORCHESTRATOR_CLI_DRY_RUN_H

#include "common/factors/evidence_set.h"
#include "orchestrator/attest/attesters.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/walk/open.h"

enum dry_run_state { DRY_RUN_READY, DRY_RUN_APPROVAL, DRY_RUN_MISSING };

/* Makes evidence as a walk would, and judges it here. What is missing, who must approve and what only a node can judge
 * become remarks. */
enum dry_run_state dry_run_template(struct enf *e, struct attesters *all, const struct policy_template *t,
                                    struct diagnostics *r);

#endif
