/* sweep: takes what is over out of the tables whose records have an end, a piece at a time.
 *
 * Since it writes every second, it is also the first to know of a disk that is full or hangs. */
#ifndef ENFILADE_NODE_SWEEP_H
#define ENFILADE_NODE_SWEEP_H

#include "node/base/node.h"
#include "node/release/grant.h"
#include "node/release/quota.h"

#define SWEEP_HUNG_TICKS 8u /* less than a workload waits for an answer */

struct sweep {
    const struct node *node;
    struct worker_job job;
    bool is_running;
    unsigned late_ticks;               /* since the running one was begun */
    struct err disk, found;            /* why nothing can be written; code 0: it can. found: the job's */
    struct err reserve, found_reserve; /* likewise, why other nodes' logs cannot be stored */
    uint64_t now_ms;
    struct grant_cursor grants; /* these two are the job's while it is running */
    struct quota_cursor quotas;
};
/* About every second, on the loop: one piece, on the store thread; nothing while the last one is under way. Records are
 * compared with the time of the ledger's newest entry, which only a reset of the clock lowers. */
void sweep_tick(struct sweep *s);
bool sweep_is_hung(const struct sweep *s);

#endif
