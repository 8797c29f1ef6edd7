/* collateral_batch: verifies a batch of collateral items, stores the new ones, and adds them to the node's
 * collateral. */
#ifndef ENFILADE_NODE_COLLATERAL_COLLATERAL_BATCH_H
#define ENFILADE_NODE_COLLATERAL_COLLATERAL_BATCH_H

#include "node/base/node.h"

#define COLLATERAL_BATCHES_MAX 8u /* running or waiting */

struct collateral_batch;
struct collateral_batch_queue {
    struct node *node;
    struct collateral_batch *first; /* this one is running, and the others wait */
};

/* Receives one outcome for each item, in order, valid during the call. The new items are on disk and in use. */
typedef void (*collateral_batch_done)(void *arg, const struct msg_collateral_taken *taken);
/* The items are copied. They count against the quota of `owner`, unless that is NULL. done runs once, on the loop, and
 * never from inside this call. ERR_BUSY, ERR_NOMEM. */
MUST_CHECK int collateral_batch_start(struct collateral_batch_queue *queue, const struct msg_collateral *batch,
                                      const uint8_t *owner, collateral_batch_done done, void *arg);

#endif
