/* node_hints: remembers which nodes answered recently and how fast, as hints for the next chain.
 *
 * The hints are kept only in memory. Times are monotonic (loop.h). */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_NODE_HINTS_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_NODE_HINTS_H

#include "common/admission/generate.h"

#define NODE_HINTS_MAX 256       /* beyond this, the oldest hint is evicted */
#define NODE_HINTS_TTL_MS 60000u /* after this, a hint is forgotten */

struct node_hints { /* zero at first */
    struct chain_hint hints[NODE_HINTS_MAX];
    uint64_t seen_ms[NODE_HINTS_MAX];
    size_t count;
};

/* Records an observation. A latency_ms of 0 means not measured, and keeps an earlier measurement with its age. h may
 * be NULL. */
void node_hints_record(struct node_hints *h, const char *node, bool down, uint64_t latency_ms, uint64_t now_ms);
void node_hints_expire(struct node_hints *h, uint64_t now_ms); /* forgets what is too old */
const struct chain_hint *node_hints_find(const struct node_hints *h, const char *node);

#endif
