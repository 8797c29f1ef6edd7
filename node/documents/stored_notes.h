/* stored_notes: finds a stored envelope, policy, roster or root by its hash. It runs on any thread. */
#ifndef ENFILADE_NODE_DOCUMENTS_STORED_NOTES_H
#define ENFILADE_NODE_DOCUMENTS_STORED_NOTES_H

#include "common/documents/types.h"
#include "node/store/store.h"

#define STORED_POLICY_PREFIX "policy/" /* the keys are "policy/" name "/" hash (hex) */
#define STORED_ROOT_PREFIX "root/"     /* followed by the version in 20 digits */

/* The note is not verified, and is valid until the transaction ends. ERR_NOT_FOUND, ERR_STORAGE. */
MUST_CHECK int stored_notes_find(struct store_txn *t, enum document_type type, const uint8_t hash[HASH_LEN],
                                 struct bytes *ret);
/* The same, but it returns ERR_INTEGRITY if the stored note is malformed or has another hash. */
MUST_CHECK int stored_notes_find_intact(struct store_txn *t, enum document_type type, const uint8_t hash[HASH_LEN],
                                        struct bytes *ret);
/* Returns true if this row of STORE_DOCUMENTS should hold a note or a part, and is malformed or lacks the hash that its
 * key names. No signature is verified. */
bool stored_notes_is_damaged(struct bytes key, struct bytes value);
/* These maintain the index from a policy's hash to its name. A missing row is no error. */
MUST_CHECK int stored_notes_index_policy(struct store_txn *t, const struct document *policy, struct err *err);
MUST_CHECK int stored_notes_unindex_policy(struct store_txn *t, const uint8_t hash[HASH_LEN]);
/* Stores a root that the shelf does not need. It is not loaded at the start, and only lets the node recognise an
 * invitation that names it. */
MUST_CHECK int stored_notes_put_past_root(struct store_txn *t, const struct document *root, struct err *err);
/* Adds the policies, rosters and roots that an older release stored to the feed (feed_store.h). It writes nothing if
 * there are none. */
MUST_CHECK int stored_notes_complete_feed(struct store *s, struct err *err);

#endif
