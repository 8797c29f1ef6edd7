/* removal_sweep: decides when to look for removed envelopes whose recovery window has ended (removals.h). */
#ifndef ENFILADE_NODE_DOCUMENTS_REMOVAL_SWEEP_H
#define ENFILADE_NODE_DOCUMENTS_REMOVAL_SWEEP_H

#include "node/base/node.h"
#include "node/documents/removals.h"

/* Zero it at the start. It must live until the node's threads have stopped. */
struct removal_sweep {
    struct worker_job job; /* first, so that the callbacks can cast it */
    struct node *node;
    struct removal_pass pass;
    struct err err;
    bool is_running;
    unsigned pause_ticks;
    size_t deleted_count;
    uint64_t feed_number; /* when the last pass began */
    uint8_t status_hash[HASH_LEN];
};

void removal_sweep_tick(struct removal_sweep *s, struct node *n); /* once a second */

#endif
