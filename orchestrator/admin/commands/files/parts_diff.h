/* parts_diff: prints which rows changed in the parts of an inventory or a status, because its signer sees only a
 * hash. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_PARTS_DIFF_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_PARTS_DIFF_H

#include "common/documents/parts.h"
#include <stdio.h>

/* Prints "- ROW" for each removed row and "+ ROW" for each added one, at most `max` of each, and then the totals.
 * Only the parts that differ are read. `before` and `after` may be NULL. ERR_DOCUMENTS: such a part is missing. */
MUST_CHECK int parts_diff_print(struct parts *before, struct parts *after, size_t max, FILE *out, struct err *err);

#endif
