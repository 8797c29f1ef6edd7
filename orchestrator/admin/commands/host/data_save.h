/* data_save: brings a backup of the network's data (loader/backup_directory.h) up to date from this host's node. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DATA_SAVE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DATA_SAVE_H

#include "orchestrator/admin/host/host.h"

#define DATA_SAVE_KEEP_DAYS 7u /* a file stays this long after the node has deleted its content */

struct data_saved {
    size_t envelope_count, payload_count; /* in the backup */
    size_t written_count, deleted_count;  /* files, in this run */
    size_t repaired_count;                /* of the written ones, those that were damaged */
    struct err lost_payload;              /* names a large value that no node has, which does not set `incomplete` */
    struct err incomplete;                /* why the backup may lack something; code 0 if it is complete */
};

/* The node may be running or stopped. `config` names its configuration in `etc`, and h->loaded has its documents.
 * Large values that it does not hold are fetched from other nodes. If its store is damaged, cannot be written or
 * lacks what the others have, the run adds files, but deletes none and leaves the backup's date. ERR_CONFIG if `to` has
 * another network's backup. */
MUST_CHECK int data_save(const struct host *h, const char *config, const char *to, struct data_saved *ret,
                         struct err *err);
/* Returns the time by which a backup is dated. If the running node has seen a jump of the clock that has not settled,
 * this is the time without that jump. */
uint64_t data_save_time_ms(const struct host *h);

#endif
