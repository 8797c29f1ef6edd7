/* outlook: what the nodes would say to this workload, as far as it can tell without asking them. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_OUTLOOK_H
#define ENFILADE_ORCHESTRATOR_CLI_OUTLOOK_H

#include "common/factors/evidence_set.h"
#include "orchestrator/attest/attesters.h"
#include "orchestrator/cli/remarks.h"
#include "orchestrator/walk/open.h"

enum outlook { OUTLOOK_READY, OUTLOOK_APPROVAL, OUTLOOK_MISSING };

/* Makes evidence as a walk would, and judges it here. What is missing, who must approve and what only a node can judge
 * become remarks. */
enum outlook outlook_of(struct enf *e, struct attesters *all, const struct policy_template *t, struct remarks *r);

#endif
