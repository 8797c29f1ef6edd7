/* health: what stands in the way of workloads at this node, and how little more it would take. */
#ifndef ENFILADE_NODE_HEALTH_H
#define ENFILADE_NODE_HEALTH_H

#include "common/admission/tolerance.h"
#include "node/documents/papers.h"
#include "node/replication/mesh.h"

#define HEALTH_PEERS_MAX 1000u

/* Why no workload gets anything here now, whoever it is; 0: nothing is in the way. What the token
 * says of itself is not repeated. mesh may be NULL; disk: what the store said last, code 0 if well. */
MUST_CHECK int health_refusal(const struct node *n, const struct mesh *mesh, const struct err *disk, struct err *err);

struct health {
    struct message message; /* HEALTH; views of the rest, of papers and of mesh */
    struct msg_health_peer peers[HEALTH_PEERS_MAX];
    struct msg_health_line left_out[3 * SKIPPED_LISTED], in_host[HEALTH_PEERS_MAX];
    struct tolerance losses;
    struct err unconfirmed;
};
void health_fill(const struct papers *p, const struct mesh *mesh, struct health *ret); /* *ret is zero before */

#endif
