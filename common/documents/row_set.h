/* row_set: an index of the rows of parts by their value in one column. It borrows the rows. */
#ifndef ENFILADE_DOCUMENTS_ROW_SET_H
#define ENFILADE_DOCUMENTS_ROW_SET_H

#include "common/documents/part.h"

struct row_set { /* empty if all members except `column` are zero */
    unsigned column;
    const struct part_row **slots;
    size_t count, size;
};

/* A row without a value in that column is skipped. Errors: ERR_EQUIVOCATION if another row has the same value (that row
 * stays), ERR_NOMEM. */
MUST_CHECK int row_set_add(struct row_set *s, const struct part_row *row);
const struct part_row *row_set_find(const struct row_set *s, struct bytes value); /* NULL if there is none */
void row_set_done(struct row_set *s);

#endif
