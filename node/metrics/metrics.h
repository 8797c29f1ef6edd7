/* metrics: serves /metrics, /livez and /readyz at the address `metrics_listen`. */
#ifndef ENFILADE_NODE_METRICS_H
#define ENFILADE_NODE_METRICS_H

#include "common/http/http_server.h"
#include "node/metrics/metrics_sources.h"

#define METRICS_KEEP_MS 250u /* how long a page is cached, because building one visits every envelope */

struct metrics { /* zero: not started */
    struct metrics_sources sources;
    struct http_server *http;
    struct buf page;
    uint64_t page_until_ms; /* monotonic */
};

/* *w is copied. ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int metrics_start(struct metrics *m, uv_loop_t *loop, const struct metrics_sources *w, struct err *err);
/* Call this before any of the sources stops. It is safe if metrics were never started. */
void metrics_stop(struct metrics *m);

#endif
