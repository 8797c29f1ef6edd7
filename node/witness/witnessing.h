/* witnessing: what a node has to do with witnesses: being one, and having some. Each only if it is configured. */
#ifndef ENFILADE_NODE_WITNESS_WITNESSING_H
#define ENFILADE_NODE_WITNESS_WITNESSING_H

#include "node/base/node.h"

struct witnessing { /* zero: not started */
    struct witness_server *server;
    struct witness_client *submit;
};

/* ERR_CONFIG, ERR_IO, ERR_NOMEM; witnessing_stop is due then too. */
MUST_CHECK int witnessing_start(struct witnessing *w, const struct node *n, uv_loop_t *loop, struct err *err);
void witnessing_tick(struct witnessing *w); /* about once a second, while the log is open */
void witnessing_stop(struct witnessing *w); /* before the store's thread is stopped; also if not started */

#endif
