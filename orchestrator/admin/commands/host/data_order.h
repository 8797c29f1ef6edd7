/* data_order: visits backups and their documents in an order in which a node accepts them all.
 *
 * A node compares a writer's version that would become current with the one that it has, and a record with the one
 * before it. So each must follow its predecessor, and an old backup must not supply another one first. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DATA_ORDER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DATA_ORDER_H

#include "orchestrator/admin/loader/backup_directory.h"

/* Like backup_directory_each_backup, with the newest backup first. A holder's cache has no date, and comes last. */
MUST_CHECK int data_order_each_backup(const char *directory, backup_directory_visit visit, void *arg, struct err *err);
/* Like backup_directory_each_file, with the lowest version first. */
MUST_CHECK int data_order_each_file(const char *directory, backup_directory_visit visit, void *arg, struct err *err);

#endif
