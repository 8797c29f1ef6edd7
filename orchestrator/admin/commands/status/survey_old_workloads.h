/* survey_old_workloads: names the workloads whose release is so old that the nodes refuse it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_OLD_WORKLOADS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_OLD_WORKLOADS_H

#include "orchestrator/admin/survey/survey.h"

/* The workloads whose last opening under a policy used such a release. Zero it before the first survey. */
struct old_workloads {
    struct buf openings;
    struct err error;   /* the list may be incomplete */
    uint64_t listed_ms; /* monotonic */
};

/* Fills *old, unless it is complete and less than a minute old. Listing costs each node one request for each policy. */
void survey_old_workloads_take(const struct survey *s, struct old_workloads *old);
void survey_old_workloads_done(struct old_workloads *old);

/* Adds the findings about those workloads, and about the ones that a node has refused for their release. */
void survey_old_workloads_find(struct survey *s);
bool survey_old_workloads_is_refusal(const struct msg_refusal *r); /* survey_old_workloads_find reports it */
/* Writes a line if the list is empty, which says how much that proves. */
void survey_old_workloads_write(const struct survey *s, struct buf *out);

#endif
