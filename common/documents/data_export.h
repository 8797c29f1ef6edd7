/* data_export: defines the data that a node and the commands on its host exchange for backups and restores.
 *
 * `enfilade-node export-data` prints a sequence of rows, each of which is u8 kind ‖ u64be length ‖ bytes. */
#ifndef ENFILADE_DOCUMENTS_DATA_EXPORT_H
#define ENFILADE_DOCUMENTS_DATA_EXPORT_H

#include "common/documents/document.h"

enum data_export_kind {
    DATA_EXPORT_TEXT = 't',        /* a signed note, or a part of an inventory or status */
    DATA_EXPORT_COLLATERAL = 'c',  /* a packed Pieces message */
    DATA_EXPORT_CATCHING_UP = 'w', /* empty: the node has not yet copied the other nodes' documents into this store */
    DATA_EXPORT_DAMAGED = 'd',     /* empty: a stored document is damaged, and was left out */
    DATA_EXPORT_SET_ASIDE = 'a',   /* an envelope or record that does not count, because its signer has left the team */
    DATA_EXPORT_HOLD = 'h',        /* a struct data_export_hold, from data_export_hold_write */
};
#define DATA_EXPORT_HEAD_LEN 9u
#define DATA_EXPORT_ROW_MAX ((size_t)4 * NOTE_MAX)

/* On the control socket, a Publish with this text and one of the last two rows brings that row back. */
#define DATA_EXPORT_ASIDE_MARK "enfilade: set-aside/v1\n"

/* Keeps a secret's versions closed after the record that closed them was set aside (node/documents/record_history.h).
 */
struct data_export_hold {
    uint8_t owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN];
    uint64_t closed_below, number, root_issued_ms;
};
void data_export_hold_write(const struct data_export_hold *h, struct buf *out);
bool data_export_hold_read(struct bytes text, struct data_export_hold *ret); /* false for any other text */

/* Files in the node's state directory. The first has the keys in the host's last key backup (backup_keys.h). */
#define DATA_EXPORT_KEYS_FILE "backed-up-keys"
/* A copy of it outlasts that directory. Its path is that of the identity certificate with this suffix. */
#define DATA_EXPORT_KEYS_SUFFIX ".backed-up"
#define DATA_EXPORT_NO_TOKEN "no token\n" /* a further line in both, if the backup has no key of the HSM */
#define DATA_EXPORT_ALL_SOFTHSM                                                                                        \
    "all of softhsm\n" /* follows that line, if the backup lacks no key that is in SoftHSM */
/* It asks the node to fetch damaged and missing documents again. The node deletes it. */
#define DATA_EXPORT_REFETCH_FILE "fetch-again"
/* The others hold one decimal number. Release 0.10 wrote 1 into this one if the last backup of the data was on the
 * store's own file system, where it does not count. */
#define DATA_EXPORT_LOCAL_FILE "backup-is-local"
/* These two are about the backup of the data, in ms since the epoch. */
#define DATA_EXPORT_BACKUP_FILE "last-backup" /* the time of the last complete run */
#define DATA_EXPORT_FAULT_FILE "backup-fault" /* the time of the last run if it left the backup incomplete, or 0 */
/* The floor of a restore (restore_floor.h). It exists until the backups are imported, and the node serves nobody
 * meanwhile. */
#define DATA_EXPORT_RESTORE_FILE "restoring"

#endif
