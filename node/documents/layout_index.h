/* layout_index: groups the stored envelopes that no change can tell apart, for SecretsGet.layouts.
 *
 * The functions run on any thread, in the caller's transaction. envelope_store keeps the index up to date.
 *
 *   table STORE_FEED   "layout/" policy ‖ layout ‖ hash   empty
 *                      "layout-of/" hash                  policy ‖ layout
 *
 * `policy` is the start of the hash of the policy's name, and `layout` comes from envelope_layout_digest. */
#ifndef ENFILADE_NODE_DOCUMENTS_LAYOUT_INDEX_H
#define ENFILADE_NODE_DOCUMENTS_LAYOUT_INDEX_H

#include "node/documents/feed_store.h"

struct layout_position { /* zeroed, it is before the first layout */
    uint8_t policy[8], layout[HASH_LEN];
};

/* An envelope with new repair records moves to its new layout. */
MUST_CHECK int layout_index_put(struct store_txn *t, const struct document *envelope, struct err *err);
/* ERR_NOT_FOUND, ERR_STORAGE. */
MUST_CHECK int layout_index_find(struct store_txn *t, const uint8_t hash[HASH_LEN], struct layout_position *ret);
MUST_CHECK int layout_index_delete(struct store_txn *t, const uint8_t hash[HASH_LEN]); /* a missing row is no error */
/* Moves *at to the next layout of this policy, or of any if the name is empty, and finds its envelope with the lowest
 * hash. ERR_NOT_FOUND at the end, ERR_STORAGE. */
MUST_CHECK int layout_index_next(struct store_txn *t, struct bytes policy, struct layout_position *at,
                                 struct feed_row *ret);

#endif
