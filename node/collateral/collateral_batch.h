/* collateral_batch: a batch of collateral on its way into node->stock. */
#ifndef ENFILADE_NODE_COLLATERAL_COLLATERAL_BATCH_H
#define ENFILADE_NODE_COLLATERAL_COLLATERAL_BATCH_H

#include "node/base/node.h"

#define COLLATERAL_BATCHES_MAX 8u /* at work or waiting */

struct collateral_batch;
struct collateral_batch_queue {
    struct node *node;
    struct collateral_batch *first; /* it works, the others wait */
};

/* An outcome for each item, in order; borrowed. What is new is durable and in force. */
typedef void (*collateral_batch_done)(void *arg, const struct msg_collateral_taken *taken);
/* The items are copied. done fires once, on the loop, never from inside. ERR_BUSY, ERR_NOMEM. */
MUST_CHECK int collateral_batch_start(struct collateral_batch_queue *all, const struct msg_collateral *batch,
                                      collateral_batch_done done, void *arg);

#endif
