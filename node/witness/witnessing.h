/* witnessing: starts and stops the witness server and the witness client, each only if it is configured. */
#ifndef ENFILADE_NODE_WITNESS_WITNESSING_H
#define ENFILADE_NODE_WITNESS_WITNESSING_H

#include "node/base/node.h"

struct witnessing { /* zero: not started */
    struct witness_server *server;
    struct witness_client *client;
};

/* ERR_CONFIG, ERR_IO, ERR_NOMEM. Call witnessing_stop after an error too. */
MUST_CHECK int witnessing_start(struct witnessing *w, const struct node *n, uv_loop_t *loop, struct err *err);
void witnessing_tick(struct witnessing *w); /* about once a second, while the log is open */
/* Call this before the store's thread stops. It is safe if nothing was started. */
void witnessing_stop(struct witnessing *w);

#endif
