/* change_file: reads a change that people pass on as a file, with its further base (change_base.h) and signatures. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_FILE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_FILE_H

#include "orchestrator/admin/change/change_signatures.h"

#define CHANGE_FILE_MAX ((size_t)12 * CHANGE_MAX) /* with signatures, policies and the rows of 50,000 workloads */

/* Frees and replaces what the last three arguments hold, which may be zeroed. The caller frees them also after a
 * failure. Errors: those of change_parse and change_signatures_add. */
MUST_CHECK int change_file_parse(struct bytes text, const char *path, struct change **change,
                                 struct change_signatures *signatures, struct buf *more_base, struct err *err);

#endif
