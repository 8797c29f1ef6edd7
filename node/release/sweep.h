/* sweep: deletes expired records from the store, a few at a time.
 *
 * Because it begins a write every second, it is also the first to notice a disk that is full or hangs. An idle node
 * commits that write now and then, to notice I/O errors. A configuration server has no records, and runs it only for
 * these checks. */
#ifndef ENFILADE_NODE_SWEEP_H
#define ENFILADE_NODE_SWEEP_H

#include "node/base/node.h"
#include "node/release/grant.h"
#include "node/release/quota.h"

#define SWEEP_HUNG_TICKS 8u   /* less than a workload waits for an answer */
#define SWEEP_PROBE_TICKS 15u /* without a new log entry, between two commits that only test the disk */

struct sweep {
    const struct node *node;
    struct worker_job job;
    bool is_running;
    unsigned late_ticks;               /* since the running job was submitted */
    unsigned idle_ticks;               /* since the last log entry or test of the disk */
    struct err disk, found;            /* why nothing can be written, or code 0; the job writes `found` */
    struct err reserve, found_reserve; /* likewise, why other nodes' logs cannot be stored */
    uint64_t now_ms;
    struct grant_cursor grants; /* the job owns both cursors while it runs */
    struct quota_cursor quotas;
};

/* Call it on the loop about once a second. It starts one job on the store thread, unless the last one is still running.
 * Records expire by the time of the newest log entry, so a clock that runs ahead cannot delete a live grant. Only a
 * reset of the clock lowers that time. */
void sweep_tick(struct sweep *s);
bool sweep_is_hung(const struct sweep *s);

#endif
