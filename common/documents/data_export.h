/* data_export: defines the data that a node and the commands on its host exchange for backups and restores.
 *
 * `enfilade-node export-data` prints a sequence of rows, each of which is u8 kind ‖ u64be length ‖ bytes. */
#ifndef ENFILADE_DOCUMENTS_DATA_EXPORT_H
#define ENFILADE_DOCUMENTS_DATA_EXPORT_H

#include "common/crypto/note.h"

enum data_export_kind {
    DATA_EXPORT_TEXT = 't',        /* a signed note, or a part of an inventory or status */
    DATA_EXPORT_COLLATERAL = 'c',  /* a packed Pieces message */
    DATA_EXPORT_CATCHING_UP = 'w', /* empty: the node has not yet copied the other nodes' documents into this store */
};
#define DATA_EXPORT_HEAD_LEN 9u
#define DATA_EXPORT_ROW_MAX ((size_t)4 * NOTE_MAX)

/* Files in the node's state directory. The first has the keys in the host's last key backup (backup_keys.h). */
#define DATA_EXPORT_KEYS_FILE "backed-up-keys"
/* The others hold one decimal number. These two are about the backup of the data, in ms since the epoch. */
#define DATA_EXPORT_BACKUP_FILE "last-backup" /* the time of the last complete run */
#define DATA_EXPORT_FAULT_FILE "backup-fault" /* the time of the last run if it left the backup incomplete, or 0 */
/* The floor of a restore (restore_floor.h). It exists until the backups are imported, and the node serves nobody
 * meanwhile. */
#define DATA_EXPORT_RESTORE_FILE "restoring"

#endif
