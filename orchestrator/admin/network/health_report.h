/* health_report: for `network status`, what nodes say of levels, losses and documents left out. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_HEALTH_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NETWORK_HEALTH_REPORT_H

#include "orchestrator/cli/json.h"
#include "proto/message.h"

struct health_report {         /* of all nodes that answered */
    uint64_t network_level;    /* 0: nobody said */
    struct buf older, in_host; /* " n2, n5," */
    uint64_t least_level;
    int64_t bears;
    char bears_why[ERR_TEXT_MAX];
};

void health_report_init(struct health_report *sum);
/* h NULL: a node of release 0.1, which does not know the question. */
void health_report_add(struct health_report *sum, struct bytes node, const struct msg_health *h);
bool health_report_is_ok(const struct health_report *sum); /* nobody is below the network's level */
void health_report_print(const struct health_report *sum);
void health_report_done(struct health_report *sum);

/* Of one node: lines below its row, or members of its object. */
void health_report_print_node(const struct msg_status *s, const struct msg_health *h);
void health_report_node_json(struct json *j, const struct msg_health *h);

/* How many published secrets the node's documents do not open. */
uint64_t health_report_closed_secrets(const struct msg_status *s);

#endif
