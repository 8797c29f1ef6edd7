/* roster_successors: the roster's lines that reserve a new node for the shares of the node that it replaces.
 *
 *   # successor: REPLACED SUCCESSOR        level 4
 *
 * A line obliges nobody to repair, and other nodes may still take those shares. It keeps the successor from getting
 * another share of the same envelope first (common/admission/successor.h). */
#ifndef ENFILADE_DOCUMENTS_ROSTER_SUCCESSORS_H
#define ENFILADE_DOCUMENTS_ROSTER_SUCCESSORS_H

#include "common/documents/types.h"

#define ROSTER_SUCCESSOR_LINE "# successor: "

/* For the roster's schema. Earlier releases allowed any comment, so a line that has another form is skipped. */
MUST_CHECK int roster_successors_read(struct reader *r, struct roster *roster);
void roster_successors_write(const struct roster *roster, struct buf *out);

/* Returns the successor that the roster names for this node, or NULL. */
const char *roster_successors_find(const struct roster *roster, const char *replaced);

/* Pairs the HSM nodes that `after` lacks with those that it adds: first within each operator, and then in the order of
 * the rosters. An added node that is left over gets the newest former node that has no successor. No node is in two
 * pairs. *ret is allocated in `memory`. ERR_NOMEM. */
MUST_CHECK int roster_successors_pair(const struct roster *before, const struct roster *after, struct arena *memory,
                                      struct successor_pair **ret, size_t *ret_count, struct err *err);

/* Call this before writing the roster `next`. It keeps the lines of `last` for nodes that have left, and appends
 * `pairs`. A line whose successor is not in `next` is left out. ERR_NOMEM. */
MUST_CHECK int roster_successors_inherit(const struct roster *last, const struct successor_pair *pairs, size_t count,
                                         struct roster *next, struct arena *memory, struct err *err);

#endif
