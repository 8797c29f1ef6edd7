/* row_set: rows of parts, found by their value in one column. The rows are borrowed. Pure. */
#ifndef ENFILADE_DOCUMENTS_ROW_SET_H
#define ENFILADE_DOCUMENTS_ROW_SET_H

#include "common/documents/part.h"

struct row_set { /* all zero but for the column: empty */
    unsigned column;
    const struct part_row **slots;
    size_t count, size;
};

/* A row without that value is left out. ERR_EQUIVOCATION: another has the same, which stays; ERR_NOMEM. */
MUST_CHECK int row_set_add(struct row_set *s, const struct part_row *row);
const struct part_row *row_set_find(const struct row_set *s, struct bytes value); /* NULL */
void row_set_done(struct row_set *s);

#endif
