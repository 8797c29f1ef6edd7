/* envelope_store: the envelopes in the store, and what finds one among any number of them. Any thread, in the caller's
 * transaction; views end with it.
 *
 *   table STORE_DOCUMENTS
 *   "envelope/" id "/" hash (both hex)               the note
 *   "hash/" hash                                     id
 *   "card/" id ‖ owner ‖ ~generation ‖ ~issued       hash ‖ u64be expires ‖ outline's hash ‖ operation
 *   "outline/" hash                                  envelope_layout.h
 *   "bytes/", "bytes/" owner                         u64be: of all notes, of that owner's
 *
 * The numbers in a card's key are u64be and inverted, so that an owner's newest comes first. */
#ifndef ENFILADE_NODE_DOCUMENTS_ENVELOPE_STORE_H
#define ENFILADE_NODE_DOCUMENTS_ENVELOPE_STORE_H

#include "common/documents/document.h"
#include "node/store/store.h"

struct envelope_record {
    uint8_t id[ENVELOPE_ID_LEN], owner[ED25519_PUBLIC_LEN];
    uint64_t generation, issued_ms, expires_ms;
    uint8_t hash[HASH_LEN], layout[HASH_LEN];
    name_text operation;
};

enum envelope_rank {
    ENVELOPE_RANK_NEWEST,  /* of its id and owner */
    ENVELOPE_RANK_OLDER,   /* the newest text of an older generation */
    ENVELOPE_RANK_RENEWED, /* its generation has a later text */
};

struct envelope_store_cursor { /* zeroed: the beginning */
    bool has_begun, is_at_end;
    struct envelope_record last;
};

/* What is there already is not counted twice. */
MUST_CHECK int envelope_store_put(struct store_txn *t, const struct document *envelope, struct err *err);
MUST_CHECK int envelope_store_delete(struct store_txn *t, struct bytes note, struct err *err);
/* With their notes, in one commit. */
MUST_CHECK int envelope_store_delete_records(struct store *s, const struct envelope_record *cards, size_t count,
                                             struct err *err);
/* Release 0.1 stored the notes alone: adds the rest, once. */
MUST_CHECK int envelope_store_migrate(struct store *s, struct err *err);

/* All of these: ERR_NOT_FOUND, ERR_STORAGE. */
MUST_CHECK int envelope_store_note(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret);
MUST_CHECK int envelope_store_layout(struct store_txn *t, const struct envelope_record *c, struct bytes *ret);
/* The first card that does not come before `from`, by id, owner, generation and time; it may be another envelope's. */
MUST_CHECK int envelope_store_seek(struct store_txn *t, const struct envelope_record *from,
                                   struct envelope_record *ret);
bool envelope_store_has(struct store_txn *t, const uint8_t hash[HASH_LEN]);
bool envelope_store_exceeds(struct store_txn *t, size_t count); /* are there more? Touches no note. */
/* The cards from `place` on, until visit, which may read, returns false. Another transaction can go on from there. */
MUST_CHECK int envelope_store_each(struct store_txn *t, struct envelope_store_cursor *place,
                                   bool (*visit)(void *arg, const struct envelope_record *c, enum envelope_rank rank),
                                   void *arg);
/* owner NULL: of all. 0 where there is none. */
MUST_CHECK int envelope_store_bytes(struct store_txn *t, const uint8_t *owner, uint64_t *ret);

struct envelope_record envelope_record_of(const struct document *envelope); /* without outline and operation */
bool envelope_record_is_same_secret(const struct envelope_record *a, const struct envelope_record *b);

#endif
