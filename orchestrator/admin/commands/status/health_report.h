/* health_report: for `network status`, summarises what the nodes report about failures and skipped documents. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_HEALTH_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_HEALTH_REPORT_H

#include "orchestrator/admin/survey/obstacle.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/json.h"
#include "proto/message.h"

struct health_report {  /* of all nodes that answered */
    struct buf in_host; /* nodes with shares in host memory: " n2, n5," */
    int64_t margin;     /* further node failures that the network tolerates, by the worst report */
    char margin_why[ERR_TEXT_MAX];
};

void health_report_init(struct health_report *sum);
/* h is NULL if that request has failed. */
void health_report_add(struct health_report *sum, const struct msg_status *s, const struct msg_health *h);
void health_report_print(const struct health_report *sum);
void health_report_done(struct health_report *sum);

/* These report one node, as lines below its row or as members of its JSON object. */
/* Returns a text that continues the node's name, or an empty one if the store needs no attention. */
struct description health_report_store_warning(const struct msg_status *s);
void health_report_print_node(const struct msg_status *s, const struct msg_health *h);
void health_report_print_endings(const struct msg_endings *m);
/* endings and health may be NULL. */
void health_report_status_json(struct json *j, const struct msg_status *s, const struct msg_endings *endings,
                               bool is_connected, const struct msg_health *health);

uint64_t health_report_counter(const struct msg_status *s, const char *name); /* 0 if the node has none */
/* Returns how many published secrets cannot be opened with the node's documents. */
uint64_t health_report_closed_secrets(const struct msg_status *s);
/* Returns the time of the last complete data backup on the node's host, or 0. */
uint64_t health_report_backup_ms(const struct msg_status *s);

#endif
