/* pulse: asks the token now and then whether it works.
 *
 * Without it an idle node would miss the loss of its HSM, and one that a load balancer has taken
 * out would miss its return. */
#ifndef ENFILADE_NODE_METRICS_PULSE_H
#define ENFILADE_NODE_METRICS_PULSE_H

#include "node/base/node.h"

#define PULSE_EVERY_MS 10000u   /* after a failure: with each tick */
#define PULSE_DEADLINE_MS 3000u /* what a visit gives the token */

struct pulse { /* zero at first, but for node; lives until the token has stopped */
    const struct node *node;
    bool is_asking, has_failed;
    uint64_t next_ms;  /* monotonic */
    uint64_t releases; /* the node's, when it asked */
};

void pulse_tick(struct pulse *p); /* once a second; role hsm */
bool pulse_is_well(const struct pulse *p);

#endif
