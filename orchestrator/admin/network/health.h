/* health: for `network status`, what nodes say of levels, losses and documents left out. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_HEALTH_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_HEALTH_H

#include "orchestrator/cli/json.h"
#include "proto/message.h"

struct health_sum {            /* of all nodes that answered */
    uint64_t network_level;    /* 0: nobody said */
    struct buf older, in_host; /* " n2, n5," */
    uint64_t least_level;
    int64_t bears;
    char bears_why[ERR_TEXT_MAX];
};

void health_sum_init(struct health_sum *sum);
/* h NULL: a node of release 0.1, which does not know the question. */
void health_sum_add(struct health_sum *sum, struct bytes node, const struct msg_health *h);
bool health_sum_is_well(const struct health_sum *sum); /* nobody is below the network's level */
void health_sum_print(const struct health_sum *sum);
void health_sum_done(struct health_sum *sum);

/* Of one node: lines below its row, or members of its object. */
void health_print(const struct msg_status *s, const struct msg_health *h);
void health_put(struct json *j, const struct msg_health *h);

/* How many published secrets the node's documents do not open. */
uint64_t health_closed(const struct msg_status *s);

#endif
