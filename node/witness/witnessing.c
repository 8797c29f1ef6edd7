/* witnessing: starts and stops the two halves. */
#include "node/witness/witnessing.h"
#include "node/witness/desk.h"
#include "node/witness/submit.h"

int witnessing_start(struct witnessing *w, const struct node *n, uv_loop_t *loop, struct err *err)
{
    if (n->config->witness_listen != NULL)
        TRY(witness_desk_start(n, loop, &w->desk, err));
    return n->config->witness_count > 0 ? submit_start(n, loop, &w->submit, err) : 0;
}

void witnessing_tick(struct witnessing *w)
{
    if (w->submit != NULL)
        submit_tick(w->submit);
}

void witnessing_stop(struct witnessing *w)
{
    witness_desk_stop(w->desk);
    submit_stop(w->submit);
    *w = (struct witnessing){0};
}
