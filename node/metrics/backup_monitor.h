/* backup_monitor: keeps the state of the host's backups in memory, because the metrics never wait for the disk. */
#ifndef ENFILADE_NODE_METRICS_BACKUP_MONITOR_H
#define ENFILADE_NODE_METRICS_BACKUP_MONITOR_H

#include "node/base/backup_state.h"

struct backup_monitor { /* zero it */
    struct worker_job job;
    struct node *node;
    bool is_running, is_known;
    bool was_asked_to_refetch;        /* the job's */
    uint64_t next_ms;                 /* monotonic */
    struct backup_state state, found; /* the second is the job's */
};

/* Call it about every second. It reads the files on the store's thread. It also tells the node if a backup has found
 * damage. */
void backup_monitor_tick(struct backup_monitor *m, struct node *n);

#endif
