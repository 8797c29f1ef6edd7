/* set_aside: keeps the envelopes and records that no longer count, because their signer has left the team.
 *
 * They are not released or copied to other nodes, and count against the owner's quota for removed versions. An envelope
 * is kept until its generation is stored again, which a holder's adoption does. Both kinds are deleted by a record that
 * destroys their numbers. The functions run on any thread, in the caller's transaction.
 *
 *   table STORE_FEED
 *   "aside/" owner ‖ id ‖ u64be ~version ‖ 8 bytes of the hash   u8 type ‖ hash
 *   "aside-note/" hash                                           the note
 *
 * An envelope also has a row of the type DOCUMENT_NONE in feed_store.h, so that node/payloads keeps its payload. Other
 * nodes do not get that row. */
#ifndef ENFILADE_NODE_DOCUMENTS_SET_ASIDE_H
#define ENFILADE_NODE_DOCUMENTS_SET_ASIDE_H

#include "node/documents/feed_store.h"

struct set_aside_position { /* It has only byte arrays, so it is its own encoding. */
    uint8_t owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN], version[8], hash[8];
};

struct set_aside_cursor {
    struct set_aside_position at; /* the next row comes after it */
    size_t common_len;            /* and begins with so many bytes of it */
    struct feed_row row;
};

/* Returns a cursor for one secret, for one owner if id is NULL, or for all rows if both are. */
struct set_aside_cursor set_aside_begin(const uint8_t *owner, const uint8_t *id);
/* Moves to the next row. A secret's highest number comes first. ERR_NOT_FOUND at the end, ERR_STORAGE. */
MUST_CHECK int set_aside_next(struct store_txn *t, struct set_aside_cursor *c);
MUST_CHECK int set_aside_note(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret); /* likewise */
bool set_aside_has_generation(struct store_txn *t, const struct document *envelope);
/* Returns false if the node has an envelope with that number, whether set aside or not, or has deleted one. */
bool set_aside_is_new(struct store_txn *t, const struct document *envelope);

/* It must not be in envelope_store.h or record_store.h. */
MUST_CHECK int set_aside_add(struct store_txn *t, const struct document *d, struct err *err);
/* Adds the valid repair records of this copy to the envelope that is set aside, and first adds the envelope itself if
 * the node lacks it. Errors: ERR_STORAGE, and those of repair_merge. */
MUST_CHECK int set_aside_merge(struct store_txn *t, const struct document *roster, const struct document *envelope,
                               struct err *err);
/* Deletes what this envelope adopts, or what this record destroys. Call it before that is stored. */
MUST_CHECK int set_aside_settle(struct store_txn *t, const struct document *d, struct err *err);

#endif
