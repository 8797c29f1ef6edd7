/* archive: the envelopes in the store, and what finds one among any number of them. Any thread, in the caller's
 * transaction; views end with it.
 *
 *   table STORE_DOCUMENTS
 *   "envelope/" id "/" hash (both hex)               the note
 *   "hash/" hash                                     id
 *   "card/" id ‖ owner ‖ ~generation ‖ ~issued       hash ‖ u64be expires ‖ outline's hash ‖ operation
 *   "outline/" hash                                  outline.h
 *   "bytes/", "bytes/" owner                         u64be: of all notes, of that owner's
 *
 * The numbers in a card's key are u64be and inverted, so that an owner's newest comes first. */
#ifndef ENFILADE_NODE_ARCHIVE_H
#define ENFILADE_NODE_ARCHIVE_H

#include "common/documents/document.h"
#include "node/store/store.h"

struct card {
    uint8_t id[ENVELOPE_ID_LEN], owner[ED25519_PUBLIC_LEN];
    uint64_t generation, issued_ms, expires_ms;
    uint8_t hash[HASH_LEN], outline[HASH_LEN];
    name_text operation;
};

/* What is there already is not counted twice. */
MUST_CHECK int archive_put(struct store_txn *t, const struct document *envelope, struct err *err);
MUST_CHECK int archive_delete(struct store_txn *t, struct bytes note, struct err *err);
/* The generations that the status withdraws. */
MUST_CHECK int archive_prune(struct store *s, const struct document *status, struct err *err);
/* Release 0.1 stored the notes alone: adds the rest, once. */
MUST_CHECK int archive_catch_up(struct store *s, struct err *err);

/* All of these: ERR_NOT_FOUND, ERR_STORAGE. */
MUST_CHECK int archive_note(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret);
MUST_CHECK int archive_outline(struct store_txn *t, const struct card *c, struct bytes *ret);
/* The first card that does not come before `from`, by id, owner, generation and time; it may be another envelope's. */
MUST_CHECK int archive_seek(struct store_txn *t, const struct card *from, struct card *ret);
bool archive_has(struct store_txn *t, const uint8_t hash[HASH_LEN]);
bool archive_exceeds(struct store_txn *t, size_t count); /* are there more? Touches no note. */
/* Of each id and owner the newest. visit may read. */
MUST_CHECK int archive_each(struct store_txn *t, void (*visit)(void *arg, const struct card *c), void *arg);
/* owner NULL: of all. 0 where there is none. */
MUST_CHECK int archive_bytes(struct store_txn *t, const uint8_t *owner, uint64_t *ret);

struct card card_of(const struct document *envelope); /* without outline and operation */
bool card_is_same_secret(const struct card *a, const struct card *b);

#endif
