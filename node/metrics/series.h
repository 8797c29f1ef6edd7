/* series: the state of a node in Prometheus's text format 0.0.4. */
#ifndef ENFILADE_NODE_METRICS_SERIES_H
#define ENFILADE_NODE_METRICS_SERIES_H

#include "node/metrics/watched.h"

/* Appends all series of this node's role. ERR_NOMEM. */
MUST_CHECK int series_write(const struct watched *w, struct buf *out);

#endif
