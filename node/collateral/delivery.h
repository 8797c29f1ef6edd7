/* delivery: a batch of collateral on its way into node->stock. */
#ifndef ENFILADE_NODE_DELIVERY_H
#define ENFILADE_NODE_DELIVERY_H

#include "node/base/node.h"

#define DELIVERIES_MAX 8u /* at work or waiting */

struct delivery;
struct deliveries {
    struct node *node;
    struct delivery *first; /* it works, the others wait */
};

/* An outcome for each item, in order; borrowed. What is new is durable and in force. */
typedef void (*delivery_done)(void *arg, const struct msg_collateral_taken *taken);
/* The items are copied. done fires once, on the loop, never from inside. ERR_BUSY, ERR_NOMEM. */
MUST_CHECK int delivery_start(struct deliveries *all, const struct msg_collateral *batch, delivery_done done,
                              void *arg);

#endif
