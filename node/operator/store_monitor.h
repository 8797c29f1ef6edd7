/* store_monitor: finds out in time that the store will run out of space.
 *
 * It sets the node's counters whose names begin with `store_`, and `lasting_store_limit`. */
#ifndef ENFILADE_NODE_OPERATOR_STORE_MONITOR_H
#define ENFILADE_NODE_OPERATOR_STORE_MONITOR_H

#include "node/base/node.h"

struct store_monitor { /* zero it */
    struct worker_job job;
    struct node *node;
    uint64_t next_ms; /* monotonic */

    struct document *roster; /* set while the job runs, which owns the next three members */
    uint64_t now_ms;
    struct store_fill fill; /* its limit is 0 if the store could not be measured */
    bool cannot_prune;

    uint64_t largest_limit, previous_largest_limit; /* in bytes, of this period and the one before */
    uint64_t period_end_ms;                         /* monotonic */
};

/* Call it about every second. It measures the store on the store's thread. */
void store_monitor_tick(struct store_monitor *m, struct node *n);

#endif
