/* change_rows: the rows in which the parts of a change's inventory differ from those of its base.
 *
 *   inventory-parts: COUNT   of the next inventory
 *   old-rows: LENGTH         the rows that only the base has, written as part 0 of 1 (part.h)
 *   new-rows: LENGTH         the rows that only the next inventory has
 *
 * Whole parts would exceed a change's size for a hundred new workloads among 20,000. Parts are sorted by key, so a
 * search for a name reads all of them. With a second signed list by name, each node would have to check that both
 * agree.
 *
 * The rows are only their author's claim until change_rows_verify has built the next parts from them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_ROWS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_ROWS_H

#include "common/documents/parts.h"
#include "orchestrator/admin/change/change_types.h"

/* `base` may be NULL. Errors: ERR_DOCUMENTS, and ERR_FULL if too many rows differ. */
MUST_CHECK int change_rows_write(struct parts *base, struct parts *next, struct buf *out, struct err *err);
/* Sets d->rows if these lines follow. Errors: those of part_parse. */
MUST_CHECK int change_rows_read(const struct change *c, struct change_document *d, struct cursor *in, struct err *err);
void change_rows_free(struct change_rows *r); /* NULL is fine */

/* Returns d, or two inventories that lack the rows which the parts of both have. They serve only for comparing. */
struct change_document change_rows_compared(const struct change_document *d);

/* Checks that the rows lead exactly to the next inventory, which then has its index and its new parts. Call it before
 * signing. `live` provides the parts that the change does not carry. Errors: ERR_FORMAT, ERR_DOCUMENTS, ERR_NOMEM. */
MUST_CHECK int change_rows_verify(const struct change *c, const struct shelf *live, struct err *err);

#endif
