/* shelf_archive: a shelf with an archive behind it, of whose envelopes and older policies it holds those used last.
 *
 * Such a shelf makes room by letting go of what the archive holds. From then on it is partial: whoever looks for an
 * envelope or an older policy calls shelf_load_archived first. While it holds any generation of an envelope, it holds
 * the newest. The shelf's thread. */
#ifndef ENFILADE_DOCUMENTS_SHELF_ARCHIVE_H
#define ENFILADE_DOCUMENTS_SHELF_ARCHIVE_H

#include "common/documents/shelf.h"

/* On any shelf: of each policy the one in force and the next. */
#define SHELF_VERSIONS_MAX (2u * SHELF_POLICIES_MAX)

struct shelf_archive {
    bool (*holds)(void *arg, const struct document *d); /* these very bytes, for good */
    /* Brings back the one with this hash or, without, each owner's newest envelope with this name. */
    void (*recall)(void *arg, enum document_type type, struct bytes name, const uint8_t *hash);
    /* Before a verified envelope is placed: brings back its newest generation, then what it could contradict. An error
     * refuses it. */
    int (*admit)(void *arg, const struct document *envelope, struct err *err);
    void *arg;
};

MUST_CHECK int shelf_set_archive(struct shelf *s, const struct shelf_archive *a); /* once; ERR_NOMEM */
bool shelf_is_partial(const struct shelf *s, enum document_type type);
void shelf_set_partial(struct shelf *s, enum document_type type); /* the archive has more than was restored */
/* Afterwards the shelf_find functions find it, if the archive has it. What is in force does not change, hence const;
 * but others of that type may leave the shelf. Does nothing unless the shelf is partial. hash: NULL for by name. */
void shelf_load_archived(const struct shelf *s, enum document_type type, struct bytes name, const uint8_t *hash);
/* For the archive: verified again, like shelf_restore, but a policy may be older than the newest. */
MUST_CHECK int shelf_restore_archived(struct shelf *s, struct bytes note, struct err *err);

#endif
