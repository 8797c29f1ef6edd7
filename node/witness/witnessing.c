/* witnessing: starts and stops the two halves. */
#include "node/witness/witnessing.h"
#include "node/witness/witness_client.h"
#include "node/witness/witness_server.h"

int witnessing_start(struct witnessing *w, const struct node *n, uv_loop_t *loop, struct err *err)
{
    if (n->config->witness_listen != NULL)
        TRY(witness_server_start(n, loop, &w->server, err));
    return n->config->witness_count > 0 ? witness_client_start(n, loop, &w->submit, err) : 0;
}

void witnessing_tick(struct witnessing *w)
{
    if (w->submit != NULL)
        witness_client_tick(w->submit);
}

void witnessing_stop(struct witnessing *w)
{
    witness_server_stop(w->server);
    witness_client_stop(w->submit);
    *w = (struct witnessing){0};
}
