/* health: reports why this node refuses all workloads, and how many more node failures the network tolerates. */
#ifndef ENFILADE_NODE_HEALTH_H
#define ENFILADE_NODE_HEALTH_H

#include "common/admission/tolerance.h"
#include "node/base/refusals.h"
#include "node/documents/papers.h"
#include "node/documents/set_aside_report.h"
#include "node/replication/mesh.h"
#include "proto/salts_get.h"

#define HEALTH_PEERS_MAX 1000u

/* Returns why the store is damaged or cannot be written, or 0. `disk` is its last write error, or has code 0. */
MUST_CHECK int health_store_fault(const struct node *n, const struct err *disk, struct err *err);
/* Returns the reason why this node refuses every workload at the moment, or 0. The token's state is not checked
 * here, and on a configuration server only the store is. mesh may be NULL. */
MUST_CHECK int health_refusal(const struct node *n, const struct mesh *mesh, const struct err *disk, struct err *err);

struct health {
    struct message message; /* points into this struct, the papers and the mesh */
    struct msg_health_peer peers[HEALTH_PEERS_MAX];
    struct msg_health_line left_out[3 * SKIPPED_LISTED + 1], in_host[HEALTH_PEERS_MAX];
    struct msg_log_copy copies[LOG_COPIES_MAX];
    struct tolerance losses;
    struct err unconfirmed, missing_list;
    struct refusals_report refusals;
    struct set_aside_names names;
    struct msg_health_line set_aside[SET_ASIDE_NAMES_MAX];
};
/* Zero *ret first. `who` decides which workloads are named, and may be NULL. */
void health_fill(const struct papers *p, const struct mesh *mesh, const struct caller *who, struct health *ret);

#endif
