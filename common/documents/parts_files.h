/* parts_files: the folder `parts` beside an inventory or a status is kept in step with it. */
#ifndef ENFILADE_DOCUMENTS_PARTS_FILES_H
#define ENFILADE_DOCUMENTS_PARTS_FILES_H

#include "common/documents/parts.h"

#define PARTS_GRACE_MS (3600u * 1000u) /* a file may belong to a document that is about to be written */

/* What is missing there may be found in the folder where this file lies. p may be NULL. */
void parts_search_near(struct parts *p, const char *path);
/* Before the document is written into this folder: adds the files that are not there, as hard links where p's folders
 * have them on the same disk. From then on p looks there too. Then removes what no document in that folder names,
 * unless it has come within PARTS_GRACE_MS. p may be NULL. ERR_DOCUMENTS: some part is nowhere; file_write's errors.
 */
MUST_CHECK int parts_save(struct parts *p, const char *folder, uint64_t now_ms, struct err *err);
/* The same for those that are at hand. */
MUST_CHECK int parts_save_loaded(struct parts *p, const char *folder, uint64_t now_ms, struct err *err);

#endif
