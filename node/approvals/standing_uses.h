/* standing_uses: counts this node's grants under each standing approval. Use it only on the store's thread.
 *
 * A use is counted in the same transaction as its grant. If the disk has lost records of grants since the approval
 * was signed, those grants count as uses too (node/ledger/lost.h). */
#ifndef ENFILADE_NODE_APPROVALS_STANDING_USES_H
#define ENFILADE_NODE_APPROVALS_STANDING_USES_H

#include "common/documents/approval_check.h"
#include "node/store/store.h"

/* Checks that this node has uses left. Returns ERR_APPROVALS if it has none, or one of the store's errors.
 * *ret_count is the number already used, and is also set with ERR_APPROVALS. */
MUST_CHECK int standing_uses_check(struct store_txn *t, const struct approval *standing, const char *node,
                                   uint64_t *ret_count, struct err *err);
/* The same, but it also counts one more use. *ret_count includes that use. */
MUST_CHECK int standing_uses_take(struct store_txn *t, const struct approval *standing, const char *node,
                                  uint64_t *ret_count, struct err *err);

#endif
