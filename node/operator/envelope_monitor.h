/* envelope_monitor: scans the stored envelopes in the background to keep the node's envelope summary up to date.
 *
 * Each scan also deletes expired envelopes that have been renewed. The monitor runs the removal sweep too. */
#ifndef ENFILADE_NODE_OPERATOR_ENVELOPE_MONITOR_H
#define ENFILADE_NODE_OPERATOR_ENVELOPE_MONITOR_H

#include "node/base/node.h"
#include "node/documents/envelope_summary.h"
#include "node/documents/removal_sweep.h"
#include "node/replication/mesh.h"

/* Zero it at the start. It must live until the node's threads have stopped. */
struct envelope_monitor {
    struct node *node;
    struct envelope_summary summary; /* of the last scan; the node points to it if the shelf is partial */
    struct removal_sweep sweep;
    bool is_scanning;
    unsigned pause_ticks; /* until the next scan may start */
    unsigned size_ticks;  /* until a small change of stored_bytes is noticed */
    uint64_t stored_bytes;
    uint8_t status_hash[HASH_LEN];          /* of the status that the next field describes */
    uint8_t withdrawal_hashes[2][HASH_LEN]; /* of those in its text, and of its parts if they have any */
    uint8_t inputs_hash[HASH_LEN];          /* of everything that the result of the last scan depended on */
};

/* Call this once a second. It starts a scan when documents or connections have changed, and periodically. mesh may be
 * NULL. */
void envelope_monitor_tick(struct envelope_monitor *m, struct node *n, const struct mesh *mesh);

#endif
