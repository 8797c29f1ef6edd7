/* visits: what the visits of one node share. */
#ifndef ENFILADE_NODE_VISITS_H
#define ENFILADE_NODE_VISITS_H

#include "node/base/node.h"
#include "node/release/fair_queue.h"
#include "node/release/visit_stats.h"

struct visit;
struct approval_state;
struct denials;
struct mesh;

struct visits {
    struct node *node;
    struct denials *denials;
    struct approval_state *board; /* NULL: role config */
    struct mesh *mesh;            /* NULL: not started yet, or role config */
    struct visit *first;          /* all that are under way, linked by visit.c: twins are found here */
    struct fair_queue queue;
    struct token *priority_token; /* serves RESOURCE_SPARE_WORKER (node/spare_workers.h) */
    struct visit_stats tally;
    size_t unlogged_denials; /* that got no line in the log, this minute */
};

#endif
