/* prune: which pruned logs a node takes from its peers. Its own pruning is in prune.c. */
#ifndef ENFILADE_NODE_REPLICATION_PRUNE_H
#define ENFILADE_NODE_REPLICATION_PRUNE_H

#include "node/replication/inside.h"

/* May a log begin with it? */
static inline bool prune_allows(const struct mesh *m, const struct msg_segment *snapshot)
{
    const struct clock *clock = &m->node->clock;
    return m->roster->roster.retention_days > 0 || retention_default_allows(snapshot, clock->now_ms(clock->arg));
}

#endif
