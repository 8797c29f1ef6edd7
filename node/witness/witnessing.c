/* witnessing: forwards the server's calls to whichever of the two is configured. */
#include "node/witness/witnessing.h"
#include "node/witness/witness_client.h"
#include "node/witness/witness_server.h"

int witnessing_start(struct witnessing *w, const struct node *n, uv_loop_t *loop, struct err *err)
{
    if (n->config->witness_listen != NULL)
        TRY(witness_server_start(n, loop, &w->server, err));
    if (n->config->witness_count > 0)
        TRY(witness_client_start(n, loop, &w->client, err));
    return 0;
}

void witnessing_tick(struct witnessing *w)
{
    if (w->client != NULL)
        witness_client_tick(w->client);
}

void witnessing_stop(struct witnessing *w)
{
    witness_server_stop(w->server);
    witness_client_stop(w->client);
    *w = (struct witnessing){0};
}
