/* policy_demands: compares what two policies demand of a caller, whatever nodes they need. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_DEMANDS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_DEMANDS_H

#include "common/documents/types.h"

/* Returns true if the workload meets the factors of `other` whenever it meets those of `policy`. `workload` is NULL for
 * every caller. In doubt it returns false. */
bool policy_demands_includes(const struct document *policy, const struct document *other, const char *workload);

#endif
