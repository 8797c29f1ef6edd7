/* readiness: checks whether this node could serve any workload now. */
#ifndef ENFILADE_NODE_METRICS_READINESS_H
#define ENFILADE_NODE_METRICS_READINESS_H

#include "node/metrics/metrics_sources.h"

/* Returns 0, or the reason why the node is not ready. ERR_UNAVAILABLE means that it is starting or stopping. */
MUST_CHECK int readiness_check(const struct metrics_sources *w, struct err *err);

#endif
