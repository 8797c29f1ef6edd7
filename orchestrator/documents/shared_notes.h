/* shared_notes: the newest documents that any depot of one handle has accepted.
 *
 * Each thread of a handle has its own depot. They exchange copies of signed notes here, so that no thread starts a walk
 * from a version that another has already replaced. A depot verifies what it takes, like any other note.
 *
 * A depot holds the lock while it reads the others' notes, accepts a document, stores it here and saves it. The depots
 * of a handle therefore decide as one would, and the state directory never goes back to an older version. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_SHARED_NOTES_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_SHARED_NOTES_H

#include "common/documents/shelf.h"

/* Beyond either limit, the envelope that was stored first is dropped. */
#define SHARED_NOTES_MAX (SHELF_ROOTS_MAX + SHELF_POLICIES_MAX + SHELF_ENVELOPES_MAX)
#define SHARED_NOTES_BYTES_MAX ((size_t)16 << 20)

struct shared_notes;

struct shared_notes_reader { /* one for each depot; zeroed, except for `notes` */
    struct shared_notes *notes;
    uint64_t seen; /* the number of the last note that was there when it last read */
    unsigned lock_count;
};

MUST_CHECK int shared_notes_new(struct shared_notes **ret); /* ERR_NOMEM */
void shared_notes_free(struct shared_notes *all);           /* NULL is fine */

/* A reader may lock again while it holds the lock. The functions below need the lock. */
void shared_notes_lock(struct shared_notes_reader *reader);
void shared_notes_unlock(struct shared_notes_reader *reader);

/* Stores a document that this reader's shelf has accepted. Returns false if another reader has stored a newer one. Of a
 * long inventory, which few walks need, only the version is stored. */
bool shared_notes_put(const struct shared_notes_reader *reader, const struct shelf *shelf, const struct document *doc);
/* Calls `take` for each note that was stored since the last call, in an order that a shelf accepts. Of the
 * envelopes, it passes only the one with this owner and id, and does so on every call. Both may be NULL. */
void shared_notes_read(struct shared_notes_reader *reader, const uint8_t *owner, const uint8_t *id,
                       void (*take)(void *arg, enum document_type type, const uint8_t *hash, struct bytes note),
                       void *arg);

#endif
