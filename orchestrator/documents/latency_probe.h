/* latency_probe: how long a visit to each member of an envelope will take, judged by a handshake with all of them at
 * once.
 *
 * A new connection and a visit are both two round trips and a few signatures. A slow HSM does not show in it. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_LATENCY_PROBE_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_LATENCY_PROBE_H

#include "orchestrator/documents/depot.h"
#include "orchestrator/documents/node_hints.h"

struct latency_probe_request { /* borrowed */
    uv_loop_t *loop;
    struct depot *depot;
    const char *source;
    const struct envelope *envelope;
    const struct needs *needs; /* nobody is dialled whom they rule out */
    uint64_t until_ms;         /* loop.h */
};

/* Dials those of whom h has no latency, for no longer than the needs' budget: who has not answered by then is down. */
MUST_CHECK int latency_probe_run(const struct latency_probe_request *o, struct node_hints *h, struct err *err);

#endif
