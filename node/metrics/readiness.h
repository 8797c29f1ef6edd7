/* readiness: could any workload be served here now? */
#ifndef ENFILADE_NODE_METRICS_READINESS_H
#define ENFILADE_NODE_METRICS_READINESS_H

#include "node/metrics/metrics_sources.h"

/* 0, or why not. ERR_UNAVAILABLE: the node is starting or stopping. */
MUST_CHECK int readiness_check(const struct metrics_sources *w, struct err *err);

#endif
