/* backup_list: the text that lists the files which a backup of the network's data must have.
 *
 *   enfilade: backup-contents/v1
 *   saved: 2027-01-31T12:00:00Z
 *   caught-up: yes
 *   HASH.note status 17                              PATH TYPE VERSION
 *   envelopes/HASH.note envelope 2 ID shop/db        PATH TYPE VERSION ID NAME, for the files of a secret
 *   sha256: HASH                                     of all lines before this one
 *
 * Each path contains the hash of its file. The list is not signed, so it reveals accidents but no forgery. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LOADER_BACKUP_LIST_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LOADER_BACKUP_LIST_H

#include "common/documents/document.h"

#define BACKUP_LIST_MAX ((size_t)1 << 30)
#define BACKUP_TYPE_PAYLOAD "large-value"
#define BACKUP_TYPE_COLLATERAL "collateral"
#define BACKUP_TYPE_HOLD "hold"

struct backup_entry {
    char path[176];                   /* inside the backup */
    char type[16];                    /* a document's type, "part", or one of the three above */
    uint64_t version;                 /* or 0 */
    char id[2 * ENVELOPE_ID_LEN + 1]; /* of its secret, or "" */
    char name[SECRET_NAME_MAX + 1];   /* of its secret; the id if that has no name */
};

struct backup_list {
    uint64_t saved_ms;
    bool has_caught_up; /* otherwise the node may have lacked something itself */
    struct cursor entries;
};

/* Sets the type, version, id and name from a document, as far as they can be read. */
void backup_entry_describe(struct backup_entry *e, struct bytes note);
void backup_entry_write(const struct backup_entry *e, struct buf *out);

/* `entries` are lines from backup_entry_write. `out` is empty. */
void backup_list_write(const struct backup_list *list, struct buf *out);
/* Checks the whole text, from which *ret borrows. ERR_FORMAT. */
MUST_CHECK int backup_list_parse(struct bytes text, struct backup_list *ret);
/* Takes the next entry from a parsed list. Returns false at its end. */
bool backup_list_next(struct backup_list *list, struct backup_entry *ret);

#endif
