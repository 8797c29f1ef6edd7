/* store_fence: forces a page boundary after an append-only range of keys, so that LMDB fills its pages.
 *
 * LMDB splits a full page in half unless the new row is the last one in that page. If two authors' entries share a
 * database, the newest entries of the first author share a page with the oldest of the second. Every page of the first
 * author would then stay half empty. A fence is a padding row that sorts after all of an author's entries. It starts a
 * new page and is large enough not to be merged back, so the author's newest row is always the last one in its page.
 * Only disk usage depends on this behavior of LMDB.
 *
 * A fence's key is one byte longer than an entry's key. Readers therefore treat it as the start of the next author's
 * rows. */
#ifndef ENFILADE_NODE_STORE_FENCE_H
#define ENFILADE_NODE_STORE_FENCE_H

#include "node/store/store.h"

#define FENCE_PREFIX_MAX 65u

/* Writes a fence after the rows whose keys are prefix ‖ u64be, if other rows follow them. Call it periodically, because
 * new authors may appear and deletions may merge pages. Errors: ERR_STORAGE. */
MUST_CHECK int store_fence(struct store_txn *t, enum store_table table, struct bytes prefix, struct err *err);

#endif
