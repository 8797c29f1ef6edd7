/* shelf_sibling: lets two shelves of one process share the documents that both have.
 *
 * A connected command fills a new shelf after each sync. A note that it has verified under the very same root need not
 * be parsed and verified again. Each shelf still decides by itself what it accepts. */
#ifndef ENFILADE_COMMON_DOCUMENTS_SHELF_SIBLING_H
#define ENFILADE_COMMON_DOCUMENTS_SHELF_SIBLING_H

#include "common/documents/shelf.h"

/* The sibling is borrowed until the next call, which may give NULL. */
void shelf_sibling_set(struct shelf *s, const struct shelf *sibling);
/* Returns a reference to the sibling's document with exactly this note, if `root` has verified it there; or NULL. */
struct document *shelf_sibling_find(const struct shelf *s, const struct document *root,
                                    const struct document_claim *claim, struct bytes note);

#endif
