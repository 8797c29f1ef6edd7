/* obstacle: reads from a node's answers what keeps it from serving. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_OBSTACLE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_OBSTACLE_H

#include "proto/message.h"

/* Why a node does not serve. All forms of the report print `what` and then `detail`, so that they use the same
 * words. */
struct obstacle {
    enum { OBSTACLE_NONE, OBSTACLE_SOME, OBSTACLE_ALL } refuses; /* which workloads */
    const char *what;
    struct bytes detail; /* the node's own words */
};
/* h may be NULL. A configuration server has no obstacle. */
struct obstacle obstacle_find(const struct msg_status *s, const struct msg_health *h);

#endif
