/* shelf_archive: lets a shelf act as a cache for an archive of envelopes and of older or removed policies.
 *
 * When such a shelf is full, it evicts the least recently used documents that the archive holds. From then on it is
 * partial, and callers must call shelf_load_archived before they look up an envelope or an older policy. If the shelf
 * holds any generation of an envelope, it also holds the newest one. Call these functions only on the shelf's
 * thread. */
#ifndef ENFILADE_DOCUMENTS_SHELF_ARCHIVE_H
#define ENFILADE_DOCUMENTS_SHELF_ARCHIVE_H

#include "common/documents/shelf.h"

/* The limit for policy versions on any shelf, which allows the current and the next version of each policy. */
#define SHELF_VERSIONS_MAX (2u * SHELF_POLICIES_MAX)

struct shelf_secret;

struct shelf_archive {
    bool (*holds)(void *arg, const struct document *d); /* true if exactly these bytes are stored durably */
    /* Restores the document with this hash. If hash is NULL, it restores the envelope or record with this name for
     * every owner, or the newest version of a removed policy. */
    void (*recall)(void *arg, enum document_type type, struct bytes name, const uint8_t *hash);
    /* Called before a verified envelope is added. It restores the envelope's newest generation and any that it could
     * conflict with. An error refuses the envelope. */
    int (*admit)(void *arg, const struct document *envelope, bool is_replica, struct err *err);
    /* Copies a stored envelope, policy or past roster into `memory`. Returns an empty view if there is none. May be
     * NULL. */
    struct bytes (*copy)(void *arg, enum document_type type, const uint8_t hash[HASH_LEN], struct arena *memory);
    void *arg;

    /* The following may be NULL. */

    /* Called before a verified record is added. An error refuses it. It may set is_approved. */
    int (*admit_record)(void *arg, struct document *record, bool is_replica, struct err *err);
    /* Adds what is stored of a secret to *secret (shelf_records.h). */
    int (*read_secret)(void *arg, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                       struct shelf_secret *secret);
    int (*each_past_roster)(void *arg, bool (*visit)(void *arg, struct bytes note), void *visit_arg);
};

void shelf_set_archive(struct shelf *s, const struct shelf_archive *a); /* call it once */
bool shelf_is_partial(const struct shelf *s, enum document_type type);
void shelf_set_partial(struct shelf *s, enum document_type type); /* declares that the archive has more */
/* Loads a document from the archive, if it is there, so that the shelf_find functions find it. It looks up by name if
 * hash is NULL, and does nothing unless the shelf is partial. The shelf is const because the current documents do not
 * change, but other documents of this type may be evicted. */
void shelf_load_archived(const struct shelf *s, enum document_type type, struct bytes name, const uint8_t *hash);
/* Returns an archived note without verifying it or putting it on the shelf, or an empty view. The view is valid until
 * shelf_forget_part_texts. */
struct bytes shelf_archived_note(const struct shelf *s, enum document_type type, const uint8_t hash[HASH_LEN]);
/* The archive's callbacks call this. It verifies the note like shelf_restore, but accepts a policy that is older than
 * the newest. */
MUST_CHECK int shelf_restore_archived(struct shelf *s, struct bytes note, struct err *err);

#endif
