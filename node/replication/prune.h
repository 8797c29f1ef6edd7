/* prune: which pruned logs a node takes from its peers. The rest of prune.c is in inside.h. */
#ifndef ENFILADE_NODE_REPLICATION_PRUNE_H
#define ENFILADE_NODE_REPLICATION_PRUNE_H

#include "proto/message.h"

struct mesh;
bool prune_allows(const struct mesh *m, const struct msg_segment *snapshot); /* may a log begin with it? */

#endif
