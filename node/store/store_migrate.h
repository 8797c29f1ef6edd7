/* store_migrate: brings an older store to STORE_VERSION, in steps that survive a kill.
 *
 * A migration works in batches. Each is one transaction, together with where the next one begins
 * (table meta, "migrating"); the last one writes the new version instead. So each row is converted
 * exactly once, wherever the program ends.
 *
 * Release 0.1 ignores the version and reads all of version 2. Later releases refuse what is newer
 * than they are, so a migration beyond 2 must wait for the network's level, after which nobody goes
 * back. */
#ifndef ENFILADE_NODE_STORE_MIGRATE_H
#define ENFILADE_NODE_STORE_MIGRATE_H

#include "node/store/store.h"

/* Converts a bounded number of rows from `from` on (empty: the first), and puts where to go on into
 * ret_next; nothing when it is done. */
typedef int (*store_batch)(struct store_txn *t, struct bytes from, struct buf *ret_next, struct err *err);

/* Once, after store_open. migrations[v - 1] leads from version v to v + 1. Their errors, ERR_STORAGE. */
MUST_CHECK int store_migrate(struct store *s, const store_batch migrations[STORE_VERSION - 1], struct err *err);

/* Had the own log no entry yet when this release first opened the store? Then it holds nothing that release 0.1 stored.
 * Any thread. */
bool store_is_new(struct store *s);

#endif
