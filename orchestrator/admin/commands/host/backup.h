/* backup: the names in the directory of a node's backup. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_H

#define BACKUP_CONNECTED "connected" /* an empty file in the backup of a connected host */
#define BACKUP_DATA "data"           /* the directory with the network's data; backups of release 0.3 lack it */
#define BACKUP_SUMS "SHA256SUMS"     /* written last, so a directory without it is not a complete backup */

#endif
