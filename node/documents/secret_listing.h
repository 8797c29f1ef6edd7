/* secret_listing: answers SecretsGet from the indexes. It runs on any thread, in the caller's transaction. */
#ifndef ENFILADE_NODE_DOCUMENTS_SECRET_LISTING_H
#define ENFILADE_NODE_DOCUMENTS_SECRET_LISTING_H

#include "node/documents/feed_store.h"
#include "node/documents/layout_index.h"
#include "node/documents/removals.h"
#include "node/documents/secret_index.h"
#include "proto/message.h"

#define SECRET_LISTING_PAGE 1024u /* rows that are read for one answer */
#define SECRET_LISTING_POSITION_LEN (ED25519_PUBLIC_LEN + ENVELOPE_ID_LEN + 16u)

struct secret_position { /* with a prefix, the name and a zero byte come first */
    uint8_t at[SECRET_NAME_MAX + 1 + SECRET_LISTING_POSITION_LEN];
    size_t len;
};

struct secret_chunk { /* where a chunk of the page ends */
    size_t version_count, record_count;
    struct secret_position last;
};

struct secret_page { /* `message` points into the other members */
    struct message message;
    struct msg_secret_version versions[SECRET_LISTING_PAGE], records[SECRET_LISTING_PAGE];
    struct feed_row rows[SECRET_LISTING_PAGE], record_rows[SECRET_LISTING_PAGE];
    struct removal_windows windows;                 /* the caller sets this, for SecretVersion.delete_ms */
    struct secret_chunk chunks[SECRETS_CHUNKS_MAX]; /* for secret_chunks.h */
    size_t chunk_count;
    struct layout_position last_layout;
};

/* Fills ret->message with the answer, sorted by owner and id, or with a prefix by name. Unless all versions are wanted,
 * it leaves out those that a record or `status` (which may be NULL) closes. It also leaves out those for which
 * `is_stored` returns false, so a page may be empty although another follows. Errors: ERR_FORMAT for a field of the
 * wrong length, an id without an owner or with a prefix, ERR_STORAGE. */
MUST_CHECK int secret_listing_read(struct store_txn *t, const struct msg_secrets_get *request,
                                   const struct document *status,
                                   bool (*is_stored)(struct store_txn *t, const uint8_t hash[HASH_LEN]),
                                   struct secret_page *ret);
struct msg_secret_version secret_listing_entry(const struct feed_row *row); /* it points into the row */

#endif
