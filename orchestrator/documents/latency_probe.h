/* latency_probe: estimates how long a visit to each member of an envelope takes, with parallel TLS handshakes.
 *
 * A new connection and a visit both take two round trips and a few signatures. The estimate does not include a slow
 * HSM. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_LATENCY_PROBE_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_LATENCY_PROBE_H

#include "orchestrator/documents/depot.h"
#include "orchestrator/documents/node_hints.h"

struct latency_probe_request { /* borrowed */
    uv_loop_t *loop;
    struct depot *depot;
    const char *source;
    const struct envelope *envelope;
    const struct needs *needs; /* nodes that these exclude are not dialled */
    uint64_t until_ms;         /* loop.h */
};

/* Dials the members for which h has no latency. A node that does not answer within the latency budget is recorded as
 * down. */
MUST_CHECK int latency_probe_run(const struct latency_probe_request *o, struct node_hints *h, struct err *err);

#endif
