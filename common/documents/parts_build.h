/* parts_build: splits rows, given in any order, into the parts of a list. It does no I/O. */
#ifndef ENFILADE_COMMON_DOCUMENTS_PARTS_BUILD_H
#define ENFILADE_COMMON_DOCUMENTS_PARTS_BUILD_H

#include "common/documents/parts.h"

#define PARTS_PACKED_MAX ((size_t)PARTS_ROWS_MAX * 512u) /* bytes: more than the packed rows of any list */
/* The target size of a part. A workload fetches the index and one part, and these are about equally large at 50,000
 * rows. */
#define PART_ROWS_MEAN 256u
#define PART_NUMBER_MAX UINT64_C(999999999999999999) /* in a row, which allows 18 digits */

/* `rows` are consecutive packed rows (part_row_pack). If two have the same identifying columns, the later one wins. The
 * same rows always give the same parts, whatever their order. *ret is complete, or NULL if there are no rows. Errors:
 * ERR_FULL, ERR_NOMEM, and those of part_parse. */
MUST_CHECK int parts_build(enum part_list list, struct bytes rows, struct parts **ret, struct err *err);

/* Builds the `of` parts of an inventory that has the rows of `base` without `removed` and with `added`. `base` may be
 * NULL. If it has `of` parts too, only those that change are loaded, and *ret has only those. Errors: ERR_FORMAT if
 * `base` lacks a removed row or keeps an added key, ERR_DOCUMENTS, and those of parts_build. */
MUST_CHECK int parts_edit(struct parts *base, const struct part *removed, const struct part *added, unsigned of,
                          struct parts **ret, struct err *err);

#endif
