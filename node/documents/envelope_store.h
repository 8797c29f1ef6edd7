/* envelope_store: stores envelopes, with indexes to find one among any number of them.
 *
 * The functions run on any thread, in the caller's transaction. Returned views are valid until it ends.
 *
 *   table STORE_DOCUMENTS
 *   "envelope/" id "/" hash (both hex)               the signed envelope
 *   "hash/" hash                                     id
 *   "card/" id ‖ owner ‖ ~generation ‖ ~issued       the record: hash ‖ u64be expires ‖ 32 unused bytes ‖ operation
 *   "bytes/", "bytes/" owner                         u64be: size of all envelopes and records, and of that owner's
 *   "count/" owner                                   u64be: their number, without those that release 0.3 stored
 *
 *   table STORE_FEED
 *   "indexed"                                        the value of "bytes/" when this release last wrote it,
 *                                                    and a byte that says which indexes that release keeps
 *
 * The numbers in a record's key are u64be and inverted, so that an owner's newest envelope sorts first. Each envelope
 * also has a row in feed_store.h, secret_index.h and layout_index.h. A record keeps its unused bytes because release
 * 0.11 expects them. */
#ifndef ENFILADE_NODE_DOCUMENTS_ENVELOPE_STORE_H
#define ENFILADE_NODE_DOCUMENTS_ENVELOPE_STORE_H

#include "common/documents/document.h"
#include "common/documents/secret_state.h"
#include "node/store/store.h"

struct envelope_record {
    uint8_t id[ENVELOPE_ID_LEN], owner[ED25519_PUBLIC_LEN];
    uint64_t generation, issued_ms, expires_ms;
    uint64_t origin; /* 0 unless it was resealed */
    uint8_t hash[HASH_LEN];
    name_text operation;
};

enum envelope_rank {
    ENVELOPE_RANK_NEWEST,  /* the newest envelope with this id and owner */
    ENVELOPE_RANK_OLDER,   /* the latest renewal of an older generation */
    ENVELOPE_RANK_RENEWED, /* superseded by a later renewal of the same generation */
};

struct envelope_store_cursor { /* zeroed, it is before the first record */
    bool has_begun, is_at_end;
    struct envelope_record last;
};

/* Storing an envelope again does not count its size twice. */
MUST_CHECK int envelope_store_put(struct store_txn *t, const struct document *envelope, struct err *err);
MUST_CHECK int envelope_store_delete(struct store_txn *t, struct bytes note, struct err *err);
/* Deletes these records and their envelopes in one commit. */
MUST_CHECK int envelope_store_delete_records(struct store *s, const struct envelope_record *records, size_t count,
                                             struct err *err);
/* Builds the indexes for a store of release 0.1, which has only the envelopes. It does nothing if they exist. */
MUST_CHECK int envelope_store_migrate(struct store *s, struct err *err);
/* Adds the envelopes that an older release stored to the feed and to the indexes. It does nothing, and reads no
 * record, if only this release has written envelopes since the last call. */
MUST_CHECK int envelope_store_complete_feed(struct store *s, struct err *err);
bool envelope_store_is_indexed(struct store_txn *t); /* false until that has succeeded */
/* Deletes the rows "outline/", which the releases up to 0.11 have written, and which none from 0.11 on reads. */
MUST_CHECK int envelope_store_drop_outlines(struct store *s, struct err *err);

/* These lookups return ERR_NOT_FOUND or ERR_STORAGE. */
MUST_CHECK int envelope_store_note(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret);
/* Finds the first record at or after `from`, in key order. It may belong to a different envelope. */
MUST_CHECK int envelope_store_seek(struct store_txn *t, const struct envelope_record *from,
                                   struct envelope_record *ret);
/* Finds a secret's newest record that is no newer than this generation and time of issue. UINT64_MAX sets no limit. */
MUST_CHECK int envelope_store_find(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                   const uint8_t id[ENVELOPE_ID_LEN], uint64_t generation, uint64_t issued_ms,
                                   struct envelope_record *ret);
/* Returns true if an envelope of the same secret and generation is stored that was issued by this time. */
bool envelope_store_has_generation(struct store_txn *t, const struct document *envelope, uint64_t issued_ms);
bool envelope_store_has(struct store_txn *t, const uint8_t hash[HASH_LEN]);
/* Finds the name without parsing the envelope, which would slow down a scan of a large store. It is "" if there is
 * none. */
void envelope_store_find_name(struct store_txn *t, const uint8_t hash[HASH_LEN], char ret[SECRET_NAME_MAX + 1]);
/* Returns true if more than `count` envelopes are stored. It reads only an index. */
bool envelope_store_exceeds(struct store_txn *t, size_t count);
/* Visits the records after `cursor` until visit returns false. visit may read from the store. A later transaction
 * can continue with the same cursor. */
MUST_CHECK int envelope_store_each(struct store_txn *t, struct envelope_store_cursor *cursor,
                                   bool (*visit)(void *arg, const struct envelope_record *c, enum envelope_rank rank),
                                   void *arg);
/* Visits one secret's records, the newest first, until visit returns false. */
MUST_CHECK int envelope_store_each_of(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                      const uint8_t id[ENVELOPE_ID_LEN],
                                      bool (*visit)(void *arg, const struct envelope_record *c), void *arg);
/* Counts a note of `more` bytes that replaces one of `less` bytes. 0 stands for no note. */
MUST_CHECK int envelope_store_count(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], size_t more,
                                    size_t less, struct err *err);
/* Returns the total size of an owner's envelopes, or of all envelopes if owner is NULL. */
MUST_CHECK int envelope_store_bytes(struct store_txn *t, const uint8_t *owner, uint64_t *ret);
/* Returns how many envelopes and records an owner has. */
MUST_CHECK int envelope_store_owned(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN], uint64_t *ret);

struct envelope_record envelope_record_of(const struct document *envelope); /* leaves operation empty */
struct secret_version envelope_record_version(const struct envelope_record *c);

#endif
