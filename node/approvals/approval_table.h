/* approval_table: stores requests, notes and use counters.
 *
 *   table STORE_BOARD   'r' ‖ TH("request", sid, stage)         u64be end ms ‖ Request
 *                       's' ‖ the same hash                     u64be end ms ‖ that Request's `caller`
 *                       'n' ‖ TH("note", text's hash, signer)   u64be end ms ‖ signer's key ‖ note
 *                       'u' ‖ a standing approval's hash        u64be end ms ‖ u64be uses
 *
 * "end" is the row's expiry. A row is deleted only when the time of the log's last entry has passed it, so that a
 * clock that jumps ahead cannot delete a counter or a withdrawal. The rows 's' are only read: releases 0.7 to 0.10
 * have stored a Request without its `caller`. */
#ifndef ENFILADE_NODE_APPROVALS_APPROVAL_TABLE_H
#define ENFILADE_NODE_APPROVALS_APPROVAL_TABLE_H

#include "node/base/node.h"

enum row_kind { ROW_NOTE = 'n', ROW_REQUEST = 'r', ROW_CALLER = 's', ROW_USES = 'u' };
struct row_key {
    uint8_t kind, hash[HASH_LEN];
};

/* ---- on the store's thread; these return the store's errors */

MUST_CHECK int approval_table_get(struct store_txn *t, const struct row_key *key, struct bytes *ret_value);
MUST_CHECK int approval_table_put(struct store_txn *t, const struct row_key *key, uint64_t end_ms, struct bytes value,
                                  struct err *err);
/* Stops at the first error of visit, and returns it. */
MUST_CHECK int approval_table_each(struct store_txn *t,
                                   int (*visit)(void *arg, const struct row_key *key, struct bytes value), void *arg);

/* ---- from the loop; the writes happen in the order of the calls */

struct row_job;
typedef void (*approval_table_done)(void *arg, const struct err *err); /* err is NULL if the row is on disk */
/* value is copied. done and ret may be NULL. After ERR_BUSY or ERR_NOMEM, done is not called. */
MUST_CHECK int approval_table_write(struct node *n, const struct row_key *key, uint64_t end_ms, struct bytes value,
                                    approval_table_done done, void *arg, struct row_job **ret);
void approval_table_detach(struct row_job *job); /* The write continues, but done is not called. job may be NULL. */
/* These two report no errors, because a later sweep deletes whatever they missed. */
void approval_table_delete(struct node *n, const struct row_key *key);
void approval_table_sweep(struct node *n);

#endif
