/* backup_save: copies everything that another host needs to become this node into the directory of a backup. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_SAVE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_SAVE_H

#include "orchestrator/admin/host/host.h"

/* Makes the directory. ERR_USAGE unless it is new, empty, or left by an interrupted run. */
MUST_CHECK int backup_save_begin(const char *to, struct err *err);
/* Saves the configuration `config` and the keys in `to`, and the data in `large`, which may be the same directory.
 * *ret_missing says why the data is incomplete, or keeps the code 0. */
MUST_CHECK int backup_save_node(struct host *h, const char *config, struct bytes places, const char *to,
                                const char *large, struct err *ret_missing, struct err *err);
/* Adds the store in `large`, and tokend's counts in `to`. The node must be stopped. */
MUST_CHECK int backup_save_store(const struct host *h, const char *to, const char *large, struct err *err);
/* Writes the checksums, by which the backup is complete. */
MUST_CHECK int backup_save_finish(const char *to, struct err *err);

#endif
