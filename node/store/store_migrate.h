/* store_migrate: upgrades an older store to STORE_VERSION, and can resume after an interruption.
 *
 * A migration runs in batches. Each batch is one transaction that also stores where the next batch starts (table meta,
 * key "migrating"). The last batch stores the new version instead. So each row is converted exactly once, even if the
 * program is killed.
 *
 * A node refuses a store that is newer than it is, so a further migration rules out going back to the last release. */
#ifndef ENFILADE_NODE_STORE_MIGRATE_H
#define ENFILADE_NODE_STORE_MIGRATE_H

#include "node/store/store.h"

/* Converts a bounded number of rows, starting at the key `from` (the first row if it is empty). Appends the next key to
 * ret_next, or leaves ret_next empty when the migration is complete. */
typedef int (*store_batch)(struct store_txn *t, struct bytes from, struct buf *ret_next, struct err *err);

/* Call this once, after store_open. migrations[v - 1] upgrades version v to v + 1.
 * Errors: those of the migrations, and ERR_STORAGE. */
MUST_CHECK int store_migrate(struct store *s, const store_batch migrations[STORE_VERSION - 1], struct err *err);

/* Returns true if the node's own log was empty when the store reached version 2, which means that it holds no data from
 * release 0.1. Any thread may call this. */
bool store_is_new(struct store *s);

#endif
