/* standing_uses: how often this node has granted by a standing approval. Store thread only.
 *
 * A use is taken in the transaction of its grant. Grants whose records the disk lost since the approval was signed
 * count as uses of it (node/ledger/lost.h). */
#ifndef ENFILADE_NODE_APPROVALS_STANDING_USES_H
#define ENFILADE_NODE_APPROVALS_STANDING_USES_H

#include "common/documents/approval_check.h"
#include "node/store/store.h"

/* Is some of this node's share left? *ret_count: how much of it is gone, also with ERR_APPROVALS, which says that all
 * is. The store's errors. */
MUST_CHECK int standing_uses_check(struct store_txn *t, const struct approval *standing, const char *node,
                                   uint64_t *ret_count, struct err *err);
/* Checks and takes one; *ret_count includes it. */
MUST_CHECK int standing_uses_take(struct store_txn *t, const struct approval *standing, const char *node,
                                  uint64_t *ret_count, struct err *err);

#endif
