/* secret_index: lists the stored envelopes by owner, for SecretsGet.
 *
 * The functions run on any thread, in the caller's transaction. envelope_store keeps the index up to date.
 *
 *   table STORE_FEED   "owned/" owner ‖ id ‖ ~generation ‖ ~issued   hash
 *
 * The numbers are u64be and inverted, so that a secret's newest version sorts first. A secret with a
 * record has one more row before those, with the numbers 0 and 1. */
#ifndef ENFILADE_NODE_DOCUMENTS_SECRET_INDEX_H
#define ENFILADE_NODE_DOCUMENTS_SECRET_INDEX_H

#include "node/documents/feed_store.h"
#include "node/documents/removals.h"
#include "proto/message.h"

#define SECRET_INDEX_PAGE 1024u /* rows that are read for one answer */
#define SECRET_INDEX_POSITION_LEN (ED25519_PUBLIC_LEN + ENVELOPE_ID_LEN + 16u)

struct secret_page { /* `message` points into the other members */
    struct message message;
    struct msg_secret_version versions[SECRET_INDEX_PAGE], records[SECRET_INDEX_PAGE];
    struct feed_row rows[SECRET_INDEX_PAGE], record_rows[SECRET_INDEX_PAGE];
    struct removal_windows windows; /* the caller sets this, for SecretVersion.delete_ms */
    uint8_t next[SECRET_INDEX_POSITION_LEN];
};

MUST_CHECK int secret_index_put(struct store_txn *t, const struct feed_row *envelope, uint64_t issued_ms,
                                struct err *err);
MUST_CHECK int secret_index_put_record(struct store_txn *t, const struct feed_row *record, struct err *err);
/* A missing row is no error. */
MUST_CHECK int secret_index_delete(struct store_txn *t, const struct feed_row *envelope, uint64_t issued_ms);
/* Fills ret->message with the answer, sorted by owner and id. Unless all versions are wanted, it leaves out those that
 * a record or `status` (which may be NULL) closes. It also leaves out those for which `is_stored` returns false, so a
 * page may be empty although another follows. Errors: ERR_FORMAT for a field of the wrong length or an id without an
 * owner, ERR_STORAGE. */
MUST_CHECK int secret_index_list(struct store_txn *t, const struct msg_secrets_get *request,
                                 const struct document *status,
                                 bool (*is_stored)(struct store_txn *t, const uint8_t hash[HASH_LEN]),
                                 struct secret_page *ret);

#endif
