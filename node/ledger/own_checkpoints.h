/* own_checkpoints: the own log's newest signed, confirmed and witnessed checkpoints in the store. Blocking.
 *
 *   table STORE_META   "witnessed"   a confirmed note with the cosignatures of witnesses */
#ifndef ENFILADE_NODE_LEDGER_OWN_CHECKPOINTS_H
#define ENFILADE_NODE_LEDGER_OWN_CHECKPOINTS_H

#include "common/ledger/checkpoint_set.h"
#include "common/ledger/head.h"
#include "common/ledger/submission.h"
#include "node/store/store.h"

/* Appends the notes, as stored, right or wrong. One whose entries are not here is left out. ERR_STORAGE. */
MUST_CHECK int own_checkpoints_read(struct store *s, struct checkpoint_set *ret, struct err *err);
MUST_CHECK int own_checkpoints_put_witnessed(struct store *s, struct bytes note, struct err *err);
/* The proof from ret->old_size to size. ERR_NOT_FOUND: the hashes for it were pruned. ERR_PROOF, ERR_STORAGE. */
MUST_CHECK int own_checkpoints_prove(struct store *s, uint64_t size, struct submission *ret, struct err *err);
/* Appends entry `index` and its receipt under note, whose head is given: the proof is checked against it. Any thread.
 * ERR_PROOF, ERR_INTEGRITY, ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int own_checkpoints_receipt(struct store *s, uint64_t index, const struct tree_head *head, struct bytes note,
                                       struct buf *ret_entry, struct buf *ret_receipt);

#endif
