/* export: writes a node's log as C2SP tlog-tiles, and prints its salts. It only reads, so the node may be running.
 *
 * Each read is a short transaction, which ends before anything is written, printed or awaited. One long transaction
 * would keep the node from reusing freed pages. The result is still consistent, because the log only grows, and the
 * export ends at the checkpoint that was the newest when it began. */
#ifndef ENFILADE_NODE_EXPORT_H
#define ENFILADE_NODE_EXPORT_H

#include "common/ledger/checkpoint_set.h"
#include "node/base/config.h"

/* Errors: ERR_NOT_FOUND if no checkpoint was signed yet, or if the log was recovered from a snapshot and lacks the
 * hashes of its upper tiles; ERR_BUSY if entries were pruned meanwhile (try again with another directory); ERR_STORAGE,
 * ERR_INTEGRITY and ERR_IO, which name what cannot be read or written; ERR_UNAVAILABLE if there is no checkpoint of the
 * kind `until`, at which the export ends. */
MUST_CHECK int export_run(const struct node_config *config, const char *folder, enum checkpoint_set_kind until,
                          struct err *err);
/* Prints the salts that open the commitments in the node's own entries (node/store/salts.h). Each line has an index and
 * the salt in hex. */
MUST_CHECK int export_salts(const struct node_config *config, struct err *err);

#endif
