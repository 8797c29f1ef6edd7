/* node_hints: what this workload has seen of nodes lately, as hints for the next chain. Kept in memory only.
 *
 * Times are monotonic (loop.h). */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_NODE_HINTS_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_NODE_HINTS_H

#include "common/admission/generate.h"

#define NODE_HINTS_MAX 256       /* the one heard of longest ago makes room */
#define NODE_HINTS_TTL_MS 60000u /* then a node is a stranger again */

struct node_hints { /* zero at first */
    struct chain_hint hints[NODE_HINTS_MAX];
    uint64_t seen_ms[NODE_HINTS_MAX];
    size_t count;
};

/* latency_ms 0: not measured; what was measured before stays, and does not get younger. h may be NULL. */
void node_hints_record(struct node_hints *h, const char *node, bool down, uint64_t latency_ms, uint64_t now_ms);
void node_hints_expire(struct node_hints *h, uint64_t now_ms); /* forgets what is too old */
const struct chain_hint *node_hints_find(const struct node_hints *h, const char *node);

#endif
