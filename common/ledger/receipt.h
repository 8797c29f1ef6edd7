/* receipt: C2SP tlog-proof: this entry is in that log.
 *
 *   c2sp.org/tlog-proof@v1\n  [extra BASE64\n]  index N\n  one base64 hash per line\n  \n  checkpoint note
 */
#ifndef ENFILADE_LEDGER_RECEIPT_H
#define ENFILADE_LEDGER_RECEIPT_H

#include "common/ledger/checkpoint.h"

#define RECEIPT_MAX 16384                        /* between nodes and workloads, where it has no `extra` */
#define RECEIPT_ANY_MAX (2 * CHECKPOINT_ANY_MAX) /* anybody's */

void receipt_make(uint64_t index, const uint8_t (*proof)[HASH_LEN], unsigned count, struct bytes checkpoint,
                  struct buf *ret);
/* entry: its bytes; the proof must hold for merkle_leaf(entry). ERR_FORMAT, ERR_SIGNATURE, ERR_PROOF. */
MUST_CHECK int receipt_verify(struct bytes receipt, struct bytes entry, const struct note_key *log_key,
                              uint64_t *ret_index, struct checkpoint *ret_checkpoint, struct err *err);
/* The checkpoint note in a receipt, borrowed from it, unverified. ERR_FORMAT. */
MUST_CHECK int receipt_note(struct bytes receipt, struct bytes *ret_note, struct err *err);

/* Any log's, taken apart; nothing is verified. Views are into the receipt. */
struct receipt {
    struct bytes extra; /* base64; nobody signed it */
    uint64_t index;
    unsigned count;
    uint8_t proof[MERKLE_PROOF_MAX][HASH_LEN];
    struct bytes checkpoint;
};
MUST_CHECK int receipt_parse(struct bytes receipt, struct receipt *ret, struct err *err); /* ERR_FORMAT */
/* c: its checkpoint, which the caller has opened. ERR_PROOF. */
MUST_CHECK int receipt_includes(const struct receipt *r, struct bytes entry, const struct checkpoint *c,
                                struct err *err);

#endif
