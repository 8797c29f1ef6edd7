/* mirror: other nodes' logs as this node holds them: verified before stored, stored before cosigned.
 *
 * Blocking; store thread only. The own log is node/ledger/log's; segment_read serves both.
 *
 *   table STORE_MIRROR_ENTRIES   u8 length ‖ author ‖ u64be index     entry bytes
 *   table STORE_MIRROR_NODES     u8 length ‖ author ‖ u8 level ‖ u64be index   32 bytes; full subtrees, level >= 8 only
 *   table STORE_MIRRORS          author                               record: what is held (size, compact range), the
 *                                                                     newest note, the last cosigned size, root and
 *                                                                     note, the newest confirmed note, the least index
 *   table STORE_FORKS            SHA-256(fork)                        bytes of Fork; never deleted
 *
 * A segment is verified as a whole: the note under the author's key; each entry canonical, with its index, time not
 * falling; the tree over what is held and the new entries gives the note's root, or the proof shows that it is
 * consistent with it. One transaction writes entries, nodes and record. What was cosigned is recorded in that
 * transaction (compare and persist), before the token is asked: a crash in between costs a signature, never a second
 * one for another root. After a storage error the state is read from the disk again before the next write. */
#ifndef ENFILADE_NODE_LEDGER_MIRROR_H
#define ENFILADE_NODE_LEDGER_MIRROR_H

#include "common/ledger/cosign.h"
#include "common/ledger/fork.h"
#include "common/ledger/head.h"
#include "common/ledger/pruned.h"
#include "node/store/store.h"

#define SEGMENT_BYTES_MAX (256u * 1024u) /* of entries in one segment */
#define SEGMENT_COUNT_MAX 4096u
#define FORKS_PER_AUTHOR 16u /* one is proof enough: more are not added */
#define FORKS_MAX 1024u      /* in all; then only an author's first is added */

struct mirror_state {
    struct tree_head held;     /* entries that are here */
    struct tree_head head;     /* of the newest note; size >= held.size */
    struct tree_head cosigned; /* largest that was recorded as cosigned; size 0: none */
    uint64_t minimum;          /* first index that is kept */
    uint64_t last_ms;          /* time of the last entry */
    uint64_t confirmed;        /* size of the newest confirmed note */
    bool frozen;               /* a fork of this author is stored */
};

/* Everything about author, recomputed from its entries up (from `minimum` on): ERR_INTEGRITY names author, index and
 * hashes. ERR_NOT_FOUND: nothing is held. ERR_STORAGE. */
MUST_CHECK int mirror_load(struct store *s, struct bytes author, const struct note_key *log_key,
                           struct mirror_state *ret, struct err *err);
/* What stands in the record, without recomputing. ERR_NOT_FOUND, ERR_INTEGRITY (the record is torn), ERR_STORAGE. */
MUST_CHECK int mirror_state(struct store_txn *t, struct bytes author, struct mirror_state *ret, struct err *err);

struct mirror_segment {
    struct bytes author, note, confirmed; /* confirmed may be empty */
    uint64_t from;
    const struct msg_entry_bytes *entries;
    size_t count;
    const struct msg_hash *proof;
    size_t proof_count;
    const struct msg_hash *range; /* a snapshot: compact range of [0, from), which its author pruned */
    size_t range_count;           /* 0: none */
    uint64_t clock_resets;        /* of this node's status; a segment with a later reset gets GOSSIP_BUSY */
};
/* One segment for mirror_store_all, which verifies and stores it. result: GOSSIP_STORED, KNOWN, GAP, BAD, CONFLICT (the
 * note is the author's, entries and root agree with each other, but not with what is held; or same size, other root),
 * FROZEN (a fork is stored). When a segment does not begin at 0, nobody can tell from it alone whether the author
 * forked or somebody altered an entry: then CONFLICT too, and the search for the fork finds it or nothing. A segment
 * without entries brings a note: for what is held already, or with a proof. A `confirmed` that does not hold under
 * `mirrors` (NULL: none is taken) or reaches beyond what is held is passed over. A snapshot is for who holds nothing of
 * that log: range and entries must give the note's root (or lead there), else it is BAD: nobody is accused with it.
 * What is held begins at `from` then, as if it had been pruned here. Who holds something already passes the range over;
 * whether the roster allows pruning at all is the caller's to ask. cosign: also record the new head as cosigned when
 * all of it is held then, nothing larger or different was recorded, and it continues `floor` (NULL, or size 0: none):
 * the head that this node may have cosigned before its disk was set back, as peers say. It is compared with what is
 * held unless as much is recorded here already, or was pruned. recorded: it was recorded; ask the token now. err is set
 * only for ERR_STORAGE, ERR_NOMEM, and ERR_INTEGRITY (what is held here was altered): nothing changed. */
struct mirror_storing {
    struct mirror_storing *next;
    struct mirror_segment segment; /* this and the next four are inputs */
    const struct note_key *log_key;
    const struct mirrors *mirrors;
    bool cosign;
    const struct tree_head *floor;
    struct err err; /* code 0: the next three are set */
    enum gossip_result result;
    struct mirror_state state;
    bool recorded;
};
/* Stores a list of segments with one commit. If one of them is bad or fails, each is stored alone instead, so that it
 * does not affect the others. */
void mirror_store_all(struct store *s, struct mirror_storing *first);
/* Records that what is held up to its newest note is cosigned (again): the same rules. For a head whose cosignature
 * was lost on its way, or that was stored before READY. */
MUST_CHECK int mirror_cosign(struct store *s, struct bytes author, const struct tree_head *floor,
                             struct mirror_state *ret_state, bool *ret_cosign, struct err *err);

/* [from, …) of a log towards the newest note of at least size `to` (0: the newest), as MESSAGE_SEGMENT without session
 * and, for the own log, without author. The note is one whose entries are all held. author empty: the own log
 * (STORE_ENTRIES, STORE_NODES, STORE_CHECKPOINTS). A segment that had to be cut before the note's size carries the
 * consistency proof from its end to the note; from == the note's size gives a segment without entries when `to` is not
 * 0 (a mirror may have lost its cosignature). Of a pruned log, from 0 gives a snapshot: the segment begins at the
 * minimum, with the range of what was before. ERR_NOT_FOUND: nothing there from `from` on, no such note, or below the
 * minimum and not 0. ERR_INTEGRITY, ERR_STORAGE, ERR_NOMEM. *ret is filled on success only; segment_done. */
struct segment_out {
    struct message message; /* views into the rest */
    struct buf bytes;
    struct msg_entry_bytes *entries;
    struct msg_hash proof[MERKLE_PROOF_MAX];
    uint8_t hashes[MERKLE_PROOF_MAX][HASH_LEN];
    struct buf note, confirmed;
    struct msg_hash range[PRUNED_RANGE_MAX];
    uint8_t range_hashes[PRUNED_RANGE_MAX][HASH_LEN];
};
/* What segment_read does with a `from` below the minimum, for who reads entries himself: *from and o's range. The
 * segment's range is to be {o->range, *ret_count}. ERR_NOT_FOUND, ERR_INTEGRITY, ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int segment_begin(struct store_txn *t, struct bytes author, uint64_t *from, struct segment_out *o,
                             size_t *ret_count, struct err *err);
MUST_CHECK int segment_read(struct store *s, struct bytes author, uint64_t from, uint64_t to, struct segment_out *ret,
                            struct err *err);
/* The same of another node's log towards its confirmed checkpoint. */
MUST_CHECK int segment_read_confirmed(struct store *s, struct bytes author, uint64_t from, struct segment_out *ret,
                                      struct err *err);
/* The same of the own log towards one very head, whatever was signed since: so that all mirrors sign the same bytes.
 * from == its size gives a segment without entries. ERR_NOT_FOUND: below the minimum and not 0; ERR_PROOF: no such
 * checkpoint is kept, or it does not go that far. */
MUST_CHECK int segment_read_at(struct store *s, uint64_t from, const struct tree_head *head, struct segment_out *ret,
                               struct err *err);
/* Likewise towards a checkpoint of the own log that need not be stored yet. Its signature is the caller's to check. */
MUST_CHECK int segment_read_under(struct store *s, uint64_t from, struct bytes note, struct segment_out *ret,
                                  struct err *err);
void segment_done(struct segment_out *o);
/* A leaf with its inclusion path in the tree of `size`, and the note of that size if one is kept (then checked against
 * it: ERR_INTEGRITY). author empty: own. ERR_NOT_FOUND: pruned, or not that much is held; ERR_PROOF: index >= size.
 * *ret is filled on success only; proof_done. */
struct proof_out {
    uint8_t leaf[HASH_LEN], path[MERKLE_PROOF_MAX][HASH_LEN];
    unsigned count;
    struct buf note;
};
MUST_CHECK int mirror_prove(struct store *s, struct bytes author, uint64_t index, uint64_t size, struct proof_out *ret,
                            struct err *err);
void proof_done(struct proof_out *o);
/* The newest note (of author; own when empty), the newest confirmed one, the last cosigned one: empty when there is
 * none. A buffer may be NULL. */
MUST_CHECK int mirror_notes(struct store *s, struct bytes author, struct buf *ret_note, struct buf *ret_confirmed,
                            struct buf *ret_cosigned, struct err *err);
/* Stores the newest confirmed note of the node's own log; an older one changes nothing. The caller has verified it. Its
 * checkpoint (the first signed_len bytes of note) is stored with it if it is not yet. ERR_INTEGRITY when its root is
 * not what is held, ERR_NOT_FOUND when less is held. */
MUST_CHECK int mirror_put_own_confirmed(struct store *s, struct bytes note, size_t signed_len, struct err *err);

/* A verified fork. Its author is frozen from now on. *ret_new: was not known, and is now stored. */
MUST_CHECK int forks_put(struct store *s, struct bytes fork, bool *ret_new, struct err *err);
MUST_CHECK int forks_each(struct store *s, bool (*visit)(void *arg, struct bytes fork), void *arg, struct err *err);

/* Entries below `minimum` (a multiple of 256, less than the newest note's size) leave; hashes that later proofs need
 * stay. author empty: own log. The record is written first: when this is interrupted (or fails), the entries count as
 * gone, and the next call removes what is left of them. A smaller minimum than before changes nothing else. ERR_USAGE,
 * ERR_NOT_FOUND, ERR_INTEGRITY, ERR_STORAGE. */
MUST_CHECK int mirror_prune(struct store *s, struct bytes author, uint64_t minimum, struct err *err);

#endif
