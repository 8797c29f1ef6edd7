/* field_index: finds many fields of one text, which it reads only once.
 *
 * It keeps the keys and the position of each value in ordinary memory. The values stay in the text. */
#ifndef ENFILADE_ORCHESTRATOR_FIELDS_FIELD_INDEX_H
#define ENFILADE_ORCHESTRATOR_FIELDS_FIELD_INDEX_H

#include "orchestrator/fields/fields.h"

struct field_index;

/* The text is borrowed. Errors: those of fields_init, and ERR_NOMEM. */
MUST_CHECK int field_index_new(struct bytes text, struct field_index **ret, struct err *err);
/* Has the results and errors of fields_find. */
MUST_CHECK int field_index_find(const struct field_index *x, const char *path, struct field *ret, struct err *err);
void field_index_free(struct field_index *x); /* NULL is fine */

#endif
