/* metrics_sources: the parts of a node that monitoring reads. All are borrowed from the server. */
#ifndef ENFILADE_NODE_METRICS_METRICS_SOURCES_H
#define ENFILADE_NODE_METRICS_METRICS_SOURCES_H

#include "node/documents/expiry_monitor.h"
#include "node/documents/papers.h"
#include "node/metrics/backup_monitor.h"
#include "node/metrics/token_monitor.h"
#include "node/operator/control.h"
#include "node/release/sweep.h"
#include "node/release/visits.h"

struct metrics_sources {
    const struct node *node;
    const struct visits *visits;
    const struct expiry_monitor *expiry_monitor;
    const struct papers *papers;
    const struct sweep *sweep;
    const struct control *control;
    const struct ask *ask; /* NULL on a configuration server */
    const struct token_monitor *token_monitor;
    const struct backup_monitor *backup_monitor;
    const bool *is_listening;
    const char *waits_for; /* what the node is waiting for, until it is listening */
};

#endif
