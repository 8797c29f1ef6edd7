/* parts_diff: which rows the parts of an inventory or a status have gained and lost, for whoever signs its hash. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_PARTS_DIFF_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_PARTS_DIFF_H

#include "common/documents/parts.h"
#include <stdio.h>

/* Prints "- ROW" for what left and "+ ROW" for what came, at most `max` of each, then how many there were. Only parts
 * that differ are read. Either may be NULL. ERR_DOCUMENTS: one of those is missing. */
MUST_CHECK int parts_diff_print(struct parts *before, struct parts *after, size_t max, FILE *out, struct err *err);

#endif
