/* policy_nodes: compares what two policies demand of the nodes that hold the shares, whatever their factors are. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_NODES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_NODES_H

#include "common/documents/types.h"

/* Does `policy` demand at least as much of the nodes as the weakest template of `other`? In doubt it returns false. */
bool policy_nodes_includes(const struct document *policy, const struct document *other);
/* Do both have the same stages, and allow the same nodes to hold their shares and to get them in a repair? */
bool policy_nodes_are_same(const struct policy *a, const struct policy *b);

#endif
