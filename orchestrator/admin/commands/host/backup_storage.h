/* backup_storage: decides whether a backup in some place would outlive the host, and so whether status may count it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_STORAGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_STORAGE_H

#include "orchestrator/admin/host/host.h"

/* In `etc`: the directories that another tool copies off the host, as absolute paths on separate lines. The operator
 * writes it. No backup has it, because the next host may lack that tool. */
#define BACKUP_STORAGE_COPIED "copied-directories"

enum backup_kind { BACKUP_OF_DATA, BACKUP_OF_KEYS };

/* `path` is the backup's file or directory. Returns NULL if it is safe there or does not exist. Otherwise it returns
 * the end of a sentence that begins with "it would be lost". */
const char *backup_storage_find_loss(const struct host *h, enum backup_kind kind, const char *path);

#endif
