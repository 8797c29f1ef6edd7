/* roster_successors: the roster's lines that name the nodes which may take over the shares of another node.
 *
 *   # successor: REPLACED SUCCESSOR
 *
 * A line does not oblige anybody to repair. It keeps the successor from getting a share of another stage of the same
 * envelope (common/admission/successor.h). A node may be in several lines, and their order matters. */
#ifndef ENFILADE_DOCUMENTS_ROSTER_SUCCESSORS_H
#define ENFILADE_DOCUMENTS_ROSTER_SUCCESSORS_H

#include "common/documents/document.h"

#define ROSTER_SUCCESSORS_PER_NODE 8u /* a roster has at most this many lines for each of its nodes, on average */

/* The roster's parser and writer call these. A stored roster may have any comment, so a line that has another form is
 * skipped. */
MUST_CHECK int roster_successors_read(struct reader *r, struct roster *roster);
void roster_successors_write(const struct roster *roster, struct buf *out);

bool roster_successors_has(const struct roster *roster, const char *replaced, const char *successor);
/* Checks a line that somebody asks for: `last` knows the replaced node, and the successor is
 * another HSM node of `next`. ERR_CONFIG. */
MUST_CHECK int roster_successors_check(const struct roster *last, const struct roster *next,
                                       const struct document *status, const char *replaced, const char *successor,
                                       struct err *err);

/* Pairs the HSM nodes that `after` lacks with those that it adds: first as the lines of `after` say, then within each
 * operator, and then in the order of the rosters. An added node that is left over gets the newest former node that has
 * no successor. No node is in two pairs. *ret is allocated in `memory`. ERR_NOMEM. */
MUST_CHECK int roster_successors_pair(const struct roster *before, const struct roster *after, struct arena *memory,
                                      struct successor_pair **ret, size_t *ret_count, struct err *err);

/* Call this before writing the roster `next`. It keeps the lines of `last`, and appends `pairs`. A line whose successor
 * is not in `next` is left out. ERR_NOMEM; ERR_CONFIG if there are too many lines. */
MUST_CHECK int roster_successors_inherit(const struct roster *last, const struct successor_pair *pairs, size_t count,
                                         struct roster *next, struct arena *memory, struct err *err);

#endif
