/* approval_table: the board's table in the store.
 *
 *   table STORE_BOARD   'r' ‖ TH("request", sid, stage)         u64be end ms ‖ Request
 *                       'n' ‖ TH("note", text's hash, signer)   u64be end ms ‖ signer's key ‖ note
 *                       'u' ‖ a standing approval's hash        u64be end ms ‖ u64be uses
 *
 * A row is swept once the ledger's time has passed its end: a clock that runs ahead must not cost a counter or a
 * withdrawal. */
#ifndef ENFILADE_NODE_APPROVALS_APPROVAL_TABLE_H
#define ENFILADE_NODE_APPROVALS_APPROVAL_TABLE_H

#include "node/base/node.h"

enum row_kind { ROW_NOTE = 'n', ROW_REQUEST = 'r', ROW_USES = 'u' };
struct row_key {
    uint8_t kind, hash[HASH_LEN];
};

/* ---- on the store thread; the store's errors */

MUST_CHECK int approval_table_get(struct store_txn *t, const struct row_key *key, struct bytes *ret_value);
MUST_CHECK int approval_table_put(struct store_txn *t, const struct row_key *key, uint64_t end_ms, struct bytes value,
                                  struct err *err);
/* Until visit fails. */
MUST_CHECK int approval_table_each(struct store_txn *t,
                                   int (*visit)(void *arg, const struct row_key *key, struct bytes value), void *arg);

/* ---- from the loop; done in the order of the calls */

struct row_job;
typedef void (*approval_table_done)(void *arg, const struct err *err); /* err NULL: it is on the disk */
/* value is copied. done and ret may be NULL. ERR_BUSY, ERR_NOMEM: done is not called. */
MUST_CHECK int approval_table_write(struct node *n, const struct row_key *key, uint64_t end_ms, struct bytes value,
                                    approval_table_done done, void *arg, struct row_job **ret);
void approval_table_detach(struct row_job *job); /* it goes on, without its done; NULL is fine */
/* What these two fail to delete, a later sweep does. */
void approval_table_delete(struct node *n, const struct row_key *key);
void approval_table_sweep(struct node *n);

#endif
