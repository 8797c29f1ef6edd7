/* control: the operator's unix socket: status, explanations of denials, entries of the ledger, collateral.
 *
 * Peer uid: root, or the uid the node runs under. */
#ifndef ENFILADE_NODE_CONTROL_H
#define ENFILADE_NODE_CONTROL_H

#include "node/collateral/collateral_batch.h"
#include "node/documents/expiry_monitor.h"
#include "node/documents/papers.h"
#include "node/release/sweep.h"
#include "node/release/visits.h"

typedef struct uv_loop_s uv_loop_t;

struct control;
struct control_parts { /* what the operator may see */
    struct node *node;
    const struct visits *visits;
    const struct expiry_monitor *expiry_monitor;
    const struct papers *papers;
    const struct sweep *sweep;
    struct collateral_batch_queue *collateral_batches;
};
/* Listens on <state>/control, mode 0600. ERR_CONFIG when the path is in use or too long. */
MUST_CHECK int control_start(uv_loop_t *loop, const struct control_parts *parts, struct control **ret, struct err *err);
/* Whoever came when there was no memory; until then nobody else is heard. Call it now and then. */
void control_accept_again(struct control *c);
void control_stop(struct control *c, void (*stopped)(void *arg), void *arg);

#endif
