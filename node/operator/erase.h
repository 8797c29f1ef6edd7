/* erase: removes salts and names from this node, so that it can never again show what those entries commit to. */
#ifndef ENFILADE_NODE_ERASE_H
#define ENFILADE_NODE_ERASE_H

#include "node/base/config.h"

/* Erases the salts of the stopped node's entries below `below`, and its copies of the same period, and prints how many
 * own salts there were. The entries and the tree do not change. It rewrites the store's file, which needs as much free
 * space again. Errors: ERR_NOT_FOUND if the node has no store yet, ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int erase_run(const struct node_config *config, uint64_t below, struct err *err);

#endif
