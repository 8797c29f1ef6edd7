/* log: the node's own log: append with group commit, one checkpoint signature per commit.
 *
 * All appends that arrive while the last group is being written share the next transaction, its fdatasync and its
 * checkpoint signature; there is no timer. Each append may bring a `with` function that writes in the same transaction
 * (grant, quota) and can refuse (then this append alone is undone and its done gets the error; others go on). Life of a
 * group:
 *
 *   queue → [store thread: for each: with(), entry, tree nodes] → commit → [token: sign(size, root)] → done for each
 *
 * done fires on the loop once the entry is durable and the checkpoint over it is signed, never from inside
 * node_log_append. At start, entries that were committed but not signed get their checkpoint first. Time never
 * decreases from entry to entry.
 *
 * While a group is at the token, the next one is already written. When the token does not sign, entries are still
 * written; the signature is asked for again every LOG_RETRY_MS, over all that is there by then. An append that waits
 * longer than LOG_SIGN_WAIT_MS for its signature is done with ERR_TOKEN: its entry (and what `with` wrote) is durable
 * and will be signed; nothing may leave the node for it but through node_log_receipt. Every other error of an append
 * means that neither the entry nor what `with` wrote is there, but ERR_STORAGE and ERR_CLOSED, after which it may be:
 * look again.
 *
 * An entry dated in the future would stop its node until then, whatever is reinstalled: mirrors hand it back. While the
 * clock is not believed (settings.stamp), GRANT and REISSUE are refused, and all others get a time that has passed.
 *
 * What is signed was read back from the store and recomputed. After a storage error the state is read from the disk
 * again. When that finds something else than was written, the log is broken: everything is refused until a restart.
 *
 * Others ask before this log goes on: with settings.closed it is loaded and signs what is unsigned, gives receipts and
 * can be read, but appends are ERR_BUSY until node_log_open. Until then node_log_restore brings back what was lost
 * here.
 *
 * The owner calls node_log_tick about every LOG_RETRY_MS from before node_log_start until `stopped`; without it nothing
 * is retried. The log writes no START entry by itself.
 *
 * A closed log cannot fork by signing what is committed: an older state of the disk, or a partly
 * restored one, is a prefix of everything that this log signed later. Only a new entry at an
 * index that was used before makes a fork. */
#ifndef ENFILADE_NODE_LEDGER_LOG_H
#define ENFILADE_NODE_LEDGER_LOG_H

#include "common/base/clock.h"
#include "common/base/worker.h"
#include "common/ledger/entry.h"
#include "common/ledger/receipt.h"
#include "node/store/store.h"
#include "node/token/ask.h"

#define LOG_QUEUE_MAX 4096 /* waiting appends; then ERR_BUSY */
#define LOG_RETRY_MS 200u
#define LOG_KEEP_MS 100u
#define LOG_PATIENCE_MS 50u
#define LOG_SIGN_WAIT_MS 3000u       /* longer with a slow token: see token_wait_ms */
#define LOG_SLOW_MS 25u              /* for a signature; a software token needs about 1 ms, and a YubiHSM 2 about 130 */
#define LOG_SLOW_COUNT 4u            /* a token is slow if so many signatures in a row took that long */
#define LOG_SLOW_PATIENCE_MS 3000u   /* with a slow token, in place of LOG_PATIENCE_MS */
#define LOG_READ_MAX (1024u * 1024u) /* bytes of entries in one node_log_read */
#define LOG_READ_COUNT_MAX 4096u

struct log_append {
    struct msg_entry
        entry; /* the log fills in index, and time_ms unless it is a CLOCK entry; views must live until done */
    const struct msg_entry *following; /* these get the next indexes in the same transaction, and no receipts */
    size_t following_count;
    /* On the store thread, inside the transaction, before the entry is written; entry_index is the one it will get. May
     * change nothing of the log. Non-zero refuses this append. When another append of the group is refused, the
     * transaction is thrown away and this is called once more. NULL: nothing to do. */
    int (*with)(struct log_append *a, struct store_txn *t, uint64_t entry_index, uint64_t time_ms, struct err *err);
    /* err NULL: entry_bytes and receipt are set (valid during the call). */
    void (*done)(struct log_append *a, const struct err *err);
    bool may_wait_for_round; /* it gains nothing by being signed before the mirrors can take it: see node_log_hold */
    struct bytes entry_bytes, receipt;
    uint64_t entry_index;
    void *arg;
};

struct node_log;
struct node_log_settings {
    struct store *store;
    struct worker_pool *store_thread; /* one thread */
    struct token *token;
    struct clock clock;
    const char *network, *node;
    struct note_key key; /* public log key, to check what the token signed */
    /* On the loop, once the checkpoint is signed and stored (STORE_CHECKPOINTS has its note), so that it can be sent to
     * others at once; of several that follow quickly perhaps only the newest. Also for the one found at start (just
     * before ready), and for one that was restored. May not free the log. NULL: nobody asks; then a checkpoint waits
     * for the next transaction or tick. */
    void (*on_head)(void *arg, uint64_t size, const uint8_t root[HASH_LEN]);
    /* On the loop, just before done: this entry is signed, and was asked for then (monotonic). NULL: nobody asks. */
    void (*on_entry)(void *arg, uint64_t index, uint64_t since_ms);
    /* On the loop: this checkpoint is signed, and its entries are durable. It is not stored yet, but may be shown, as
     * every receipt does: after a crash the start signs all that was committed, and that continues it. The note is
     * valid during the call. Who hears of heads so need not hurry the store: a checkpoint then goes with a group
     * at most every LOG_KEEP_MS, and gets a transaction of its own only when no entry has followed it for that long, or
     * while the log is closed. NULL: nobody asks. */
    void (*on_signed)(void *arg, uint64_t size, const uint8_t root[HASH_LEN], struct bytes note);
    void *head_arg; /* of these three */
    /* On the loop: the time of the next entries. An error: the clock is not believed, and *ret_ms (always set) is a
     * time that has passed. NULL: the clock's. */
    int (*stamp)(void *arg, uint64_t *ret_ms, struct err *err);
    void *stamp_arg;
    bool closed;
};
/* Recomputes the log's tail (lazy_verify.h; ERR_INTEGRITY names the index), signs what is unsigned (ERR_TOKEN when that
 * takes longer than LOG_SIGN_WAIT_MS). ready on the loop, with err when the log cannot be used (at once when it breaks
 * or is halted meanwhile); node_log_stop frees it then too. The names, the key and the store are copied or borrowed
 * until `stopped`. */
MUST_CHECK int node_log_start(const struct node_log_settings *s, void (*ready)(void *arg, const struct err *err),
                              void *arg, struct node_log **ret, struct err *err);
void node_log_open(struct node_log *l); /* ends `closed`; a log that is not closed stays as it is */
/* Entries of this very log that were lost here (the disk was set back) and that a mirror held, as that mirror's
 * Segment: they follow on what is here (those before are compared), the note is this log's, and the tree over all of
 * them gives its root, or the proof shows that what is there then is its beginning. Written as they are, with the note
 * when it covers just them. Only while the log is closed and ready, one at a time. segment is borrowed until done,
 * which comes on the loop: ERR_INTEGRITY when they do not continue what is here (nothing was written), or when the disk
 * holds something else than was written (then the log is broken); ERR_FORMAT, ERR_SIGNATURE, ERR_NOMEM; ERR_STORAGE and
 * ERR_CLOSED, after which they may be there: ask again; or the log's own error once it is broken. At once: ERR_BUSY,
 * ERR_NOMEM, or the log's own error; then done is not called. */
MUST_CHECK int node_log_restore(struct node_log *l, const struct msg_segment *segment,
                                void (*done)(void *arg, const struct err *err), void *arg);
/* Refuses everything from now on, with err, for ever in this process; what is under way is done with err too, though
 * its entry may be there. For a log that has forked. */
void node_log_halt(struct node_log *l, const struct err *err);
/* ERR_BUSY: full, not ready yet, closed, or stopping; ERR_INTEGRITY: broken; the code of node_log_halt; ERR_NOMEM. Then
 * done is not called. */
MUST_CHECK int node_log_append(struct node_log *l, struct log_append *a);
/* Whether the mirrors are busy with a head of this log. Meanwhile, and while the token signs, patient appends begin no
 * group by themselves, for about LOG_PATIENCE_MS or LOG_SLOW_PATIENCE_MS at most. A head made now would only be
 * replaced before its round begins, and on a busy machine its commit and signature are what the round waits for. Only
 * for an owner with on_signed. From inside a callback of the log only with true. */
void node_log_hold(struct node_log *l, bool is_held);
/* Adds a cosignature to the log's own measurements of the token. A time includes the wait in the token's queue, so a
 * single quick signature shows that the token is not slow. */
void node_log_measure(struct node_log *l, uint64_t took_ms);
bool node_log_is_slow(const struct node_log *l);
void node_log_tick(struct node_log *l); /* retries, deadlines, and the newest checkpoint onto the disk */
/* NULL, or why the log takes no entries (broken, halted). */
const struct err *node_log_broken(const struct node_log *l);
void node_log_head(const struct node_log *l, uint64_t *ret_size, uint8_t ret_root[HASH_LEN]); /* newest signed */
bool node_log_is_idle(const struct node_log *l);       /* nothing is under way, and all that is written is signed */
uint64_t node_log_last_time(const struct node_log *l); /* ms of the last entry, 0 when there is none */
struct entry_order node_log_order(const struct node_log *l);
/* A receipt for an old entry under the newest signed checkpoint; done as for an append (entry_bytes, receipt). An entry
 * that is not signed yet waits for its signature like an append. done with ERR_NOT_FOUND: no such entry. Same errors.
 */
MUST_CHECK int node_log_receipt(struct node_log *l, struct log_append *a, uint64_t entry_index);
/* The same under a checkpoint that somebody else has kept or cosigned: note (copied) is a checkpoint of this log with
 * any cosignature lines, of a size above entry_index and at most what is stored. The receipt holds: the root is
 * compared. done with ERR_NOT_FOUND: no such entry, or it was pruned; ERR_PROOF: the note's tree is not this log's, or
 * does not hold the entry yet; ERR_SIGNATURE, ERR_FORMAT. */
MUST_CHECK int node_log_receipt_under(struct node_log *l, struct log_append *a, uint64_t entry_index,
                                      struct bytes note);
/* [from, from+count) as stored, signed or not, capped at LOG_READ_MAX and LOG_READ_COUNT_MAX, with the newest
 * checkpoint note (empty: nothing is signed yet); on the loop. Of a pruned log, from 0
 * gives those from the minimum on, with the range of what was before. done with ERR_NOT_FOUND: pruned. ERR_BUSY,
 * ERR_NOMEM. */
MUST_CHECK int node_log_read(struct node_log *l, uint64_t from, uint64_t count,
                             void (*done)(void *arg, const struct message *entries, const struct err *err), void *arg);
/* Drains (at most LOG_SIGN_WAIT_MS beyond the store's and the token's own time) and frees. */
void node_log_stop(struct node_log *l, void (*stopped)(void *arg), void *arg);

#endif
