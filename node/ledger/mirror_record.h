/* mirror_record: one row of STORE_MIRRORS: all about a log that is neither entry nor node; private to the mirror.
 *
 * Others' logs stand under their author's name; the own one, of which only `low`, `confirmed` and the resets are used,
 * under a byte that is no name. Value (integers big endian):
 *
 *   u8 1 ‖ u64 forks ‖ u64 last_ms ‖ range low ‖ range held ‖ note newest ‖ note covered ‖ note cosigned
 *   ‖ note confirmed ‖ only after a reset of the clock: u64 resets ‖ u64 reset_index
 *   range = u64 size ‖ 32 bytes for each bit set in size
 *   note  = u16 length ‖ a signed note, or nothing
 *
 * Heads are read from the notes themselves, so the two cannot disagree. */
#ifndef ENFILADE_NODE_LEDGER_MIRROR_RECORD_H
#define ENFILADE_NODE_LEDGER_MIRROR_RECORD_H

#include "common/base/cleanup.h"
#include "common/crypto/merkle.h"
#include "common/ledger/cosign.h"
#include "common/ledger/entry.h"
#include "common/ledger/head.h"
#include "node/store/store.h"

#define MIRROR_NODE_LEVEL                                                                                              \
    8u /* of others' logs no node below it is stored; what is pruned ends at a multiple of 256                         \
        */

struct noted {
    struct bytes note; /* empty: none, and head is zero */
    struct tree_head head;
};

struct mirror_record {
    struct buf raw; /* what the views of a record that was read point into */
    bool exists;
    uint64_t forks;
    struct entry_order order;
    struct merkle_range low;  /* of all before the first index that is kept: low.size is the minimum */
    struct merkle_range held; /* of all that is here */
    /* newest: may reach beyond what is held, and then stands until that is held. covered: the newest that does not.
     * covered, cosigned and confirmed were compared with what is held. */
    struct noted newest, covered, cosigned, confirmed;
};

#define AUTHOR_MAX 64u                     /* a node's name: NAME_MAX_LEN of common/base/yaml.h */
#define OWN_LOG BYTES_NONE                 /* author of the own log */
#define OWN_LOG_NAME "this node's own log" /* for messages */

/* The own log, or a name that can be in a key. */
bool author_is_good(struct bytes author);
/* A missing row is one of zeros with exists = false. record_done, also after an error. ERR_INTEGRITY names the author,
 * ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int record_get(struct store_txn *t, struct bytes author, struct mirror_record *ret, struct err *err);
MUST_CHECK int record_put(struct store_txn *t, struct bytes author, const struct mirror_record *r, struct err *err);
void record_done(struct mirror_record *r);
/* note without its signatures' check. ERR_FORMAT. */
MUST_CHECK int noted_make(struct bytes note, struct noted *ret, struct err *err);
bool head_is(const struct tree_head *a, uint64_t size, const uint8_t root[HASH_LEN]);

#endif
