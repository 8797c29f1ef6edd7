/* store_fence: a page boundary behind rows that grow at their end, so that their pages get full.
 *
 * LMDB cuts a full page in half unless the new row is the last in it. Where the entries of two
 * authors share a database, the first of the second author share a page with the newest of the first,
 * who so fills each page by half, for ever. A fence is a row of padding behind all that an author
 * will ever write. It begins a page and is large enough to keep it, so the author's newest row is
 * the last in its own. Only the space that is used depends on this habit of LMDB's.
 *
 * Its key is one byte longer than an entry's. Readers take it for the next author's, those of
 * release 0.1 too. */
#ifndef ENFILADE_NODE_STORE_FENCE_H
#define ENFILADE_NODE_STORE_FENCE_H

#include "node/store/store.h"

#define FENCE_PREFIX_MAX 65u

/* Behind the rows whose keys are prefix and a u64be, if other rows follow them. Call it again now
 * and then: others may come, and removing rows may join pages. ERR_STORAGE. */
MUST_CHECK int store_fence(struct store_txn *t, enum store_table table, struct bytes prefix, struct err *err);

#endif
