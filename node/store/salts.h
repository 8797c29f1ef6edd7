/* salts: stores the salts that open the commitments in this node's log entries.
 * Other nodes keep copies of these rows (node/ledger/names.h).
 *
 *   table STORE_SALTS   u64be index of the entry   SALT_LEN random bytes, and optionally an EntryDetails after them.
 *                                                  An entry without commitments has zeros in place of the salt.
 *   table STORE_APPROVED   the same            the notes that the entry's approvers signed, one after the other
 *   table STORE_INPUTS     the same            a KeyInput, if the envelope names a token key (node/release/grant.h)
 *
 * Whoever has an entry's salt (`enfilade-node export-salts`) can check what a GRANT or REISSUE commits to:
 *
 *   evidence   TH("commit-evidence", salt, each piece of evidence as it was sent)
 *   subject    TH("commit-subject", salt, id of the device or "", SHA-256(its certificate's key as SPKI))
 *   secret     TH("commit-secret", salt, owner key, envelope id)
 *
 * Once the salt is erased, nobody can check that any more, although the entry and the tree are unchanged
 * (crypto-erasure). LMDB leaves the bytes of a deleted row in its file until it reuses the page, so `enfilade-node
 * erase-salts` writes a new file. Call these functions only on the store thread. */
#ifndef ENFILADE_NODE_SALTS_H
#define ENFILADE_NODE_SALTS_H

#include "common/documents/approval.h"
#include "node/store/store.h"
#include "proto/message.h"

/* Call it in the transaction that writes the entry. Returns ERR_INTEGRITY if the entry has a salt already. */
MUST_CHECK int salts_put(struct store_txn *t, uint64_t index, const uint8_t salt[SALT_LEN], struct err *err);
/* The same with the entry's details. salt is NULL for an entry without commitments. */
MUST_CHECK int salts_put_details(struct store_txn *t, uint64_t index, const uint8_t *salt,
                                 const struct msg_entry_details *details, struct err *err);
/* The two halves of salts_put_details. salts_make_row initialises ret_row. */
MUST_CHECK int salts_make_row(const uint8_t *salt, const struct msg_entry_details *details, struct buf *ret_row,
                              struct err *err);
MUST_CHECK int salts_put_row(struct store_txn *t, uint64_t index, struct bytes row, struct err *err);

/* Stores the approvers' notes of an entry. They name the device and the reason, so they are erased with the salt. */
MUST_CHECK int salts_put_approvals(struct store_txn *t, uint64_t index, const struct approval *notes, size_t count,
                                   struct err *err);
/* The same for a packed KeyInput, which shows what was signed or decrypted, and for which device. */
MUST_CHECK int salts_put_input(struct store_txn *t, uint64_t index, struct bytes input, struct err *err);

/* Reads all three tables for the first entry from `from` on that has a row in any. ERR_NOT_FOUND, ERR_STORAGE. */
MUST_CHECK int salts_next(struct store_txn *t, uint64_t from, struct msg_salt *ret_views);

/* Erases the salts, notes and inputs of the entries [from, to), in transactions of bounded size. *ret_count is the
 * number of salts. After an error some may be gone, and the call can be repeated. Errors: ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int salts_erase(struct store *s, uint64_t from, uint64_t to, uint64_t *ret_count, struct err *err);

#endif
