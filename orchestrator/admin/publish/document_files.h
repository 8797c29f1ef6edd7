/* document_files: writes a document into a directory together with the files that belong to it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_DOCUMENT_FILES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_DOCUMENT_FILES_H

#include "common/documents/shelf_parts.h"
#include "orchestrator/admin/loader/loader.h"

/* Call this before the shelf's newest status or inventory overwrites the previous one in `directory`. If the root role
 * signed the previous one but not the newest, the previous one is kept as TYPE-step.note for readers that missed it
 * (shelf_baseline). */
MUST_CHECK int document_files_keep_baseline(const struct shelf *s, enum document_type type, const char *directory,
                                            struct err *err);
/* Call this before a document is written to `path`. It saves the document's parts (p may be NULL) next to it. */
MUST_CHECK int document_files_save_parts(struct parts *p, const char *path, struct err *err);
/* The same for the parts that a note names. They come from the shelf or from next to the file `from`; either may be
 * NULL. Missing parts cause only a warning, because the nodes may have them and the note must not be delayed. */
MUST_CHECK int document_files_copy_parts(const struct shelf *s, struct bytes note, const char *from, const char *path,
                                         struct err *err);

/* Writes a document of l's shelf into one of the directories that l has read, unless it is there already. */
MUST_CHECK int document_files_add(const struct loader *l, const struct document *d, const char *directory,
                                  struct err *err);
/* The same for all documents on the shelf but `except`, which may be NULL. */
MUST_CHECK int document_files_add_all(const struct loader *l, const struct document *except, const char *directory,
                                      struct err *err);

#endif
