/* backup_names: the names in the directory of a node's backup. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_NAMES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_BACKUP_NAMES_H

#define BACKUP_CONNECTED "connected" /* an empty file in the backup of a connected host */
#define BACKUP_DATA "data"           /* the directory with the network's data; backups of release 0.3 lack it */
#define BACKUP_KEYS "public-keys"    /* which keys it holds (backup_keys.h); old backups lack it */
#define BACKUP_PLACES "key-places"   /* where each key is stored (backup_places.h); old backups lack it */
#define BACKUP_STORE "store.tar"     /* only a move has it */
#define BACKUP_STREAMED "streamed"   /* an empty file in a backup that was written to a pipe or a socket */
#define BACKUP_SUMS "SHA256SUMS"     /* written last, so a directory without it is not a complete backup */

#endif
