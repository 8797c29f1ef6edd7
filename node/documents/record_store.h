/* record_store: stores the owners' records (common/documents/owner_record.h), and answers which version is current.
 *
 * The functions run on any thread, in the caller's transaction.
 *
 *   table STORE_DOCUMENTS
 *   "record/" id ‖ owner ‖ 'n'    the newest record
 *   "record/" id ‖ owner ‖ 'a'    an older one that the policy role has signed. A node that has missed it needs it to
 *                                 accept the newest, or to delete what it destroys.
 *   "state/" id ‖ owner           struct stored_state, so that a lookup parses nothing
 *
 * Both records have a row in feed_store.h. Records count against their owner's quota, and are never deleted while
 * they count. */
#ifndef ENFILADE_NODE_DOCUMENTS_RECORD_STORE_H
#define ENFILADE_NODE_DOCUMENTS_RECORD_STORE_H

#include "common/documents/shelf_records.h"
#include "node/documents/envelope_store.h"
#include "node/documents/record_history.h"

struct stored_state {          /* all zero for a secret without a record */
    struct secret_state state; /* without the status's withdrawal */
    uint8_t hash[HASH_LEN];    /* of the newest record */
    uint64_t deleted_below;    /* this node has deleted closed versions below this, and does not fetch them again */
    struct secret_bounds destroyed; /* what the last destroying record had closed, whether or not this node held it */
};

/* Stores a record that the node has accepted. It does nothing if a newer one is stored. */
MUST_CHECK int record_store_put(struct store_txn *t, const struct document *record, struct err *err);
/* Call this before record_store_put. It adds the record that `next` replaces to record_history.h, and ends a hold. */
MUST_CHECK int record_store_remember(struct store_txn *t, const struct document *next, struct err *err);
/* Brings a hold back from a backup, unless the stored record has ended it. It never opens a version. */
MUST_CHECK int record_store_restore_hold(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                         const uint8_t id[ENVELOPE_ID_LEN], struct record_hold hold, struct err *err);
/* Leaves the secret without its newest record. The caller then stores `earlier`, unless that is NULL. */
MUST_CHECK int record_store_take_back(struct store_txn *t, const struct document *newest,
                                      const struct document *earlier, struct err *err);
MUST_CHECK int record_store_raise_deleted(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                          const uint8_t id[ENVELOPE_ID_LEN], uint64_t below, struct err *err);

MUST_CHECK int record_store_state(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                  const uint8_t id[ENVELOPE_ID_LEN], struct stored_state *ret); /* ERR_STORAGE */
/* These return ERR_NOT_FOUND or ERR_STORAGE. */
MUST_CHECK int record_store_note(struct store_txn *t, const uint8_t hash[HASH_LEN], struct bytes *ret);
/* Parses the newest record of a secret. *ret is a new reference. */
MUST_CHECK int record_store_newest(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                   const uint8_t id[ENVELOPE_ID_LEN], struct document **ret);
/* Finds the newest record of up to `max` owners that use this id, and returns their number. */
size_t record_store_notes_of(struct store_txn *t, const uint8_t id[ENVELOPE_ID_LEN], struct bytes *ret, size_t max);

/* Completes *secret from the store: its state, unless it has a record's already, and then its best version. */
MUST_CHECK int record_store_read_secret(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                        const uint8_t id[ENVELOPE_ID_LEN], struct shelf_secret *secret);
/* For scans of the stored envelopes. status may be NULL. After a storage error, they return true. */
bool record_store_is_current(struct store_txn *t, const struct document *status, const struct envelope_record *c);
bool record_store_is_readable(struct store_txn *t, const struct document *status, const struct envelope_record *c);
/* Returns true if the record closes this version, and it was destroyed or this node has deleted it or later ones. */
bool record_store_was_deleted(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                              const uint8_t id[ENVELOPE_ID_LEN], struct secret_version v);
/* The same, but only if it was destroyed. */
bool record_store_was_destroyed(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                const uint8_t id[ENVELOPE_ID_LEN], struct secret_version v);

#endif
