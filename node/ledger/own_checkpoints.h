/* own_checkpoints: reads the newest checkpoints of the node's own log from the store, and builds proofs for them.
 *
 * All functions block.
 *
 *   table STORE_META   "witnessed"   a confirmed checkpoint with the cosignatures of witnesses */
#ifndef ENFILADE_NODE_LEDGER_OWN_CHECKPOINTS_H
#define ENFILADE_NODE_LEDGER_OWN_CHECKPOINTS_H

#include "common/ledger/checkpoint_set.h"
#include "common/ledger/head.h"
#include "common/ledger/submission.h"
#include "node/store/store.h"

/* Appends the newest signed, confirmed and witnessed checkpoints to *ret, without verifying them. It skips a confirmed
 * or witnessed one that is larger than the signed one. Errors: ERR_STORAGE. */
MUST_CHECK int own_checkpoints_read(struct store *s, struct checkpoint_set *ret, struct err *err);
MUST_CHECK int own_checkpoints_put_witnessed(struct store *s, struct bytes note, struct err *err);
/* Builds the consistency proof from ret->old_size to size.
 * Errors: ERR_NOT_FOUND if the necessary hashes were pruned, ERR_PROOF, ERR_STORAGE. */
MUST_CHECK int own_checkpoints_prove(struct store *s, uint64_t size, struct submission *ret, struct err *err);
/* Appends entry `index` to ret_entry, and its receipt under the checkpoint `note` to ret_receipt. head is that
 * checkpoint's size and root, and the proof is verified against it. Any thread may call this.
 * Errors: ERR_PROOF, ERR_INTEGRITY, ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int own_checkpoints_receipt(struct store *s, uint64_t index, const struct tree_head *head, struct bytes note,
                                       struct buf *ret_entry, struct buf *ret_receipt);

#endif
