/* parts_files: maintains the directory `parts` next to an inventory or a status. */
#ifndef ENFILADE_DOCUMENTS_PARTS_FILES_H
#define ENFILADE_DOCUMENTS_PARTS_FILES_H

#include "common/documents/parts.h"

#define PARTS_GRACE_MS (3600u * 1000u) /* newer files may belong to a document that is about to be written */

/* Makes p search for missing parts in the directory that contains this file. p may be NULL. */
void parts_search_near(struct parts *p, const char *path);
/* Call it before writing the document into this directory. It adds the missing files, as hard links if one of p's
 * directories has them on the same file system, and adds the directory to p's search list. Then it deletes the parts
 * that no document in the directory names and that are older than PARTS_GRACE_MS. p may be NULL. Errors: ERR_DOCUMENTS
 * if a part cannot be found anywhere, and those of file_write. */
MUST_CHECK int parts_save(struct parts *p, const char *folder, uint64_t now_ms, struct err *err);
/* The same, but saves only the parts that are loaded. */
MUST_CHECK int parts_save_loaded(struct parts *p, const char *folder, uint64_t now_ms, struct err *err);

#endif
