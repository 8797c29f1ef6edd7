/* desk: the documents that an operator has at hand, in several folders and expired or not, on one shelf. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_DESK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_DESK_H

#include "common/documents/folder.h"
#include "common/documents/shelf_parts.h"

/* Puts what is of this type (DOCUMENT_NONE: everything signed) on the shelf as something that was accepted before,
 * oldest first. What the shelf refuses is left out: ret_left says why the last such one was, code 0 when none was (an
 * older version is none). ERR_EQUIVOCATION: two files are one version of one document other than an envelope; the text
 * names a file and both hashes.
 */
MUST_CHECK int desk_put(struct shelf *s, const struct folder *f, enum document_type type, struct err *ret_left,
                        struct err *err);
void desk_say_left_out(const struct err *why); /* on stderr; a folder_skip */
/* Before the next status or inventory, which the shelf has, is written to `folder` over the one before: if that was
 * signed by the root role too and this one is not, it stays there as TYPE-step.note, for those who missed it
 * (shelf_step). */
MUST_CHECK int desk_keep_step(const struct shelf *s, enum document_type type, const char *folder, struct err *err);
/* Before a document is written to `path`: puts its parts beside that (parts_save), if it has any. */
MUST_CHECK int desk_save_parts(struct parts *p, const char *path, struct err *err);
/* The same for those that this note names, from the shelf (or NULL) and from beside the file `from` (or NULL). Parts
 * that are nowhere are only warned of: the note may name what nodes have already, and must not be held up. */
MUST_CHECK int desk_carry_parts(const struct shelf *s, struct bytes note, const char *from, const char *path,
                                struct err *err);

#endif
