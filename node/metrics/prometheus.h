/* prometheus: writes a node's metrics in the Prometheus text format 0.0.4. */
#ifndef ENFILADE_NODE_METRICS_PROMETHEUS_H
#define ENFILADE_NODE_METRICS_PROMETHEUS_H

#include "node/metrics/metrics_sources.h"

/* Appends all series of this node's role. ERR_NOMEM. */
MUST_CHECK int prometheus_write(const struct metrics_sources *w, struct buf *out);

#endif
