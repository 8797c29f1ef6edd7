/* ready: could any workload be served here now? */
#ifndef ENFILADE_NODE_METRICS_READY_H
#define ENFILADE_NODE_METRICS_READY_H

#include "node/metrics/watched.h"

/* 0, or why not. ERR_UNAVAILABLE: the node is starting or stopping. */
MUST_CHECK int ready_check(const struct watched *w, struct err *err);

#endif
