/* erase: removes salts and names from this node, so that it can never again show what those entries commit to. */
#ifndef ENFILADE_NODE_ERASE_H
#define ENFILADE_NODE_ERASE_H

#include "node/base/config.h"

/* Those of its entries below `below`, and its copies of the same period; the node is stopped. Entries and tree stay as
 * they are; the store's file is written anew, which needs as much free disk. Prints how many there were. ERR_NOT_FOUND:
 * the node has no store yet; ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int erase_run(const struct node_config *config, uint64_t below, struct err *err);

#endif
