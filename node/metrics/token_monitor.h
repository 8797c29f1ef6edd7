/* token_monitor: asks the token now and then whether it works.
 *
 * Without it an idle node would miss the loss of its HSM, and one that a load balancer has taken
 * out would miss its return. */
#ifndef ENFILADE_NODE_METRICS_TOKEN_MONITOR_H
#define ENFILADE_NODE_METRICS_TOKEN_MONITOR_H

#include "node/base/node.h"

#define TOKEN_MONITOR_PERIOD_MS 10000u  /* after a failure: with each tick */
#define TOKEN_MONITOR_DEADLINE_MS 3000u /* what a visit gives the token */

struct token_monitor { /* zero at first, but for node; lives until the token has stopped */
    const struct node *node;
    bool is_asking, has_failed;
    uint64_t next_ms;  /* monotonic */
    uint64_t releases; /* the node's, when it asked */
};

void token_monitor_tick(struct token_monitor *p); /* once a second; role hsm */
bool token_monitor_is_healthy(const struct token_monitor *p);

#endif
