/* watched: the parts of a node that monitoring reads. All are borrowed from the server. */
#ifndef ENFILADE_NODE_METRICS_WATCHED_H
#define ENFILADE_NODE_METRICS_WATCHED_H

#include "node/documents/calendar.h"
#include "node/documents/papers.h"
#include "node/metrics/pulse.h"
#include "node/release/sweep.h"
#include "node/release/visits.h"

struct watched {
    const struct node *node;
    const struct visits *visits;
    const struct calendar *calendar;
    const struct papers *papers;
    const struct sweep *sweep;
    const struct ask *ask; /* NULL: role config */
    const struct pulse *pulse;
    const bool *is_listening;
    const char *waits_for; /* in words, until it is listening */
};

#endif
