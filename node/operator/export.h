/* export: a node's ledger as C2SP tlog-tiles, and what opens it; read-only, also while the node runs.
 *
 * Every read is a transaction of its own, ended before anything is written, printed or waited for: the log only grows,
 * so what the newest checkpoint covers at the start is one consistent prefix without a snapshot, which would keep the
 * node from using freed pages again. */
#ifndef ENFILADE_NODE_EXPORT_H
#define ENFILADE_NODE_EXPORT_H

#include "common/ledger/checkpoint_set.h"
#include "node/base/config.h"

/* ERR_NOT_FOUND: nothing was signed yet, or the log came back from a snapshot without the hashes of its upper tiles;
 * ERR_BUSY: entries were pruned meanwhile (call again, with another folder); ERR_STORAGE, ERR_INTEGRITY, ERR_IO name
 * what cannot be read or written. */
MUST_CHECK int export_run(const struct node_config *config, const char *folder, struct err *err);
/* The same up to the newest checkpoint of a kind. ERR_UNAVAILABLE: there is none. */
MUST_CHECK int export_until(const struct node_config *config, const char *folder, enum checkpoint_set_kind until,
                            struct err *err);
/* Prints what opens the commitments of the node's own entries (node/store/salts.h): "index salt" lines, the salt in
 * hex. */
MUST_CHECK int export_salts(const struct node_config *config, struct err *err);

#endif
