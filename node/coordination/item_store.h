/* item_store: stores pending items within their quotas. The functions run in the caller's transaction.
 *
 *   table STORE_ITEMS
 *   topic ‖ 0 ‖ SHA-256(body)    u8 pool ‖ account ‖ author ‖ u64be expires ‖ u16be count ‖ readers ‖ body
 *
 * The quotas keep the table small enough to be scanned for each write of a sender with a key. The writes of anonymous
 * senders use the join_index instead, which must be current. After a deletion, or a put that has cleared is_current,
 * call item_store_summarize. */
#ifndef ENFILADE_NODE_COORDINATION_ITEM_STORE_H
#define ENFILADE_NODE_COORDINATION_ITEM_STORE_H

#include "node/coordination/join_index.h"

#define ITEM_SWEEP_MS 60000u /* the expiry of anonymous senders' items causes at most one scan in this time */

/* Finds whose quota the caller uses. For a guest, that is the most trusted key that has invited it. ERR_STORAGE. */
MUST_CHECK int item_store_find_account(struct store_txn *t, const struct caller *who, struct item_account *ret);
/* An item that is already stored is a success. Errors: ERR_FORMAT, ERR_IDENTITY, ERR_TOO_LONG, ERR_EXPIRED, ERR_QUOTA
 * (the sender's quota), ERR_FULL (the pool's), ERR_STORAGE. It may have evicted items before ERR_QUOTA or ERR_FULL, so
 * commit then too. */
MUST_CHECK int item_store_put(struct store_txn *t, struct join_index *x, const struct caller *who,
                              const struct msg_item *item, uint64_t now_ms, struct err *err);
/* An item that is not stored is a success. Errors: ERR_FORMAT, ERR_IDENTITY, ERR_STORAGE. */
MUST_CHECK int item_store_delete(struct store_txn *t, const struct caller *who, const struct msg_item_delete *m,
                                 struct err *err);
/* Returns one page as an Items message, which the caller frees. Errors: ERR_IDENTITY, ERR_NOMEM, ERR_STORAGE. */
MUST_CHECK int item_store_list(struct store_txn *t, const struct caller *who, const struct msg_items_get *m,
                               uint64_t now_ms, struct message **ret, struct err *err);
MUST_CHECK int item_store_delete_expired(struct store_txn *t, uint64_t now_ms);

/* What the loop needs to know without reading the store. */
struct item_summary {
    uint8_t digest[HASH_LEN];
    uint64_t first_expiry_ms;  /* UINT64_MAX without items */
    uint64_t oldest_change_ms; /* when the oldest open change was planned; UINT64_MAX without one */
    struct buf readers; /* sorted rows of key ‖ sender ‖ author ‖ u64be expires; the caller calls buf_done */
};
/* Leaves out the expired items, and the digest also those of anonymous senders. It builds the index again.
 * Errors: ERR_NOMEM, ERR_STORAGE. */
MUST_CHECK int item_store_summarize(struct store_txn *t, struct join_index *x, uint64_t now_ms,
                                    struct item_summary *ret);
/* Counts only the items whose sender and author may_invite accepts. */
bool item_store_has_reader(const struct item_summary *s, const uint8_t key[ED25519_PUBLIC_LEN], uint64_t now_ms,
                           bool (*may_invite)(const void *arg, const uint8_t *key), const void *arg);

#endif
