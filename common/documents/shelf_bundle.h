/* shelf_bundle: writes the documents that decide which workloads a policy admits as one string of bytes.
 *
 * A bundle is a sequence of texts, each after its length as a big-endian u32. A text is a note, an index or a part. */
#ifndef ENFILADE_DOCUMENTS_SHELF_BUNDLE_H
#define ENFILADE_DOCUMENTS_SHELF_BUNDLE_H

#include "common/documents/shelf.h"

#define SHELF_BUNDLE_MAX ((size_t)512 << 20)
#define SHELF_BUNDLE_TEXTS_MAX 65536u

/* Appends the roots, the roster, the status, the policies in force and, if wanted, the inventory, with their baselines
 * and parts. */
void shelf_bundle_write(const struct shelf *s, bool with_inventory, struct buf *out);
void shelf_bundle_add(struct bytes text, struct buf *out);
MUST_CHECK int shelf_bundle_next(struct cursor *c, struct bytes *ret_text); /* ERR_FORMAT, also at the end */

#endif
