/* record_history: keeps a secret's last superseded records, in case the signer of a later one leaves the team.
 *
 * It counts against the owner's quota. It is in no feed, and a backup has only the hold. The functions run on any
 * thread, in the caller's transaction.
 *
 *   table STORE_FEED
 *   "past/" owner ‖ id   u8 is_complete ‖ struct record_hold as three u64be ‖ for each record: u64be length ‖ note */
#ifndef ENFILADE_NODE_DOCUMENTS_RECORD_HISTORY_H
#define ENFILADE_NODE_DOCUMENTS_RECORD_HISTORY_H

#include "common/documents/types.h"
#include "node/store/store.h"

#define RECORD_HISTORY_MAX 16u

/* Keeps versions closed, without deleting them, after the record that closed them was set aside. It ends with a
 * holder's next record, which has a higher number than that one or was issued after the root. */
struct record_hold {
    uint64_t closed_below; /* a generation; 0: there is no hold */
    uint64_t number, root_issued_ms;
};

struct record_history {
    struct bytes notes[RECORD_HISTORY_MAX]; /* newest first; valid until the transaction writes */
    size_t count;
    bool is_complete; /* this node has had no record before these */
    struct record_hold hold;
    size_t stored_len; /* 0 if the secret has no row */
};

MUST_CHECK int record_history_read(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                   const uint8_t id[ENVELOPE_ID_LEN], struct record_history *ret); /* ERR_STORAGE */
/* Writes what record_history_read has returned and the caller has changed. */
MUST_CHECK int record_history_write(struct store_txn *t, const uint8_t owner[ED25519_PUBLIC_LEN],
                                    const uint8_t id[ENVELOPE_ID_LEN], const struct record_history *h, struct err *err);
void record_history_push(struct record_history *h, struct bytes note);
struct bytes record_history_pop(struct record_history *h); /* it must not be empty */

#endif
