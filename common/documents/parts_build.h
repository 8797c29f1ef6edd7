/* parts_build: rows in any order become the parts of a list. Pure. */
#ifndef ENFILADE_COMMON_DOCUMENTS_PARTS_BUILD_H
#define ENFILADE_COMMON_DOCUMENTS_PARTS_BUILD_H

#include "common/documents/parts.h"

#define PARTS_PACKED_MAX ((size_t)PARTS_ROWS_MAX * 512u) /* bytes: more than the packed rows of any list */
/* What a list is cut for. A workload fetches the index and one part, which are then of like size at 50,000 rows. */
#define PART_ROWS_MEAN 256u

/* rows: packed, one after the other (part_row_pack). Of two that tell the same the later counts. The same rows give the
 * same parts, however they came together. *ret is whole, or NULL when there are no rows. ERR_FULL, ERR_NOMEM,
 * part_parse's errors. */
MUST_CHECK int parts_build(enum part_list list, struct bytes rows, struct parts **ret, struct err *err);

#endif
