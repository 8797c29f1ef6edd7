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

enum archive_rank {
    ARCHIVE_NEWEST,  /* of its id and owner */
    ARCHIVE_OLDER,   /* the newest text of an older generation */
    ARCHIVE_RENEWED, /* its generation has a later text */
};

struct archive_place { /* zeroed: the beginning */
    bool has_begun, is_at_end;
    struct card last;
};

/* What is there already is not counted twice. */
MUST_CHECK int archive_put(struct store_txn *t, const struct document *envelope, struct err *err);
MUST_CHECK int archive_delete(struct store_txn *t, struct bytes note, struct err *err);
/* With their notes, in one commit. */
MUST_CHECK int archive_delete_cards(struct store *s, const struct card *cards, size_t count, struct err *err);
/* Release 0.1 stored the notes alone: adds the rest, once. */
MUST_CHECK int archive_catch_up(struct store *s, struct err *err);

/* All of these: ERR_NOT_FOUND, ERR_STORAGE. */
MUST_CHECK int archive_note(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret);
MUST_CHECK int archive_outline(struct store_txn *t, const struct card *c, struct bytes *ret);
/* The first card that does not come before `from`, by id, owner, generation and time; it may be another envelope's. */
MUST_CHECK int archive_seek(struct store_txn *t, const struct card *from, struct card *ret);
bool archive_has(struct store_txn *t, const uint8_t hash[HASH_LEN]);
bool archive_exceeds(struct store_txn *t, size_t count); /* are there more? Touches no note. */
/* The cards from `place` on, until visit, which may read, returns false. Another transaction can go on from there. */
MUST_CHECK int archive_each(struct store_txn *t, struct archive_place *place,
                            bool (*visit)(void *arg, const struct card *c, enum archive_rank rank), void *arg);
/* owner NULL: of all. 0 where there is none. */
MUST_CHECK int archive_bytes(struct store_txn *t, const uint8_t *owner, uint64_t *ret);

struct card card_of(const struct document *envelope); /* without outline and operation */
bool card_is_same_secret(const struct card *a, const struct card *b);

#endif
