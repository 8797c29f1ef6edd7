/* visit_progress: decides which visits are still advancing, and sends each a Working message. */
#include "node/release/visit_progress.h"
#include "common/base/minmax.h"
#include "node/release/visit_inside.h"

static bool is_advancing(const struct visit *v, uint64_t now_ms)
{
    const struct token *token = v->node->token;
    if (v->state == CHALLENGED) /* it is the workload's turn */
        return false;
    if (v->state == CONFIRMING || v->state == AWAITING_OLD_ENTRY) /* the mesh ends a wait that has no prospect */
        return true;
    if (token_speed(token).is_overdue)
        return false;

    /* In the other states, only signatures that queue for a slow token explain a long wait. */
    return v->state == ASKING || v->state == HANDING_OVER || now_ms - v->stepped_ms < token_wait_ms(token, 0);
}

void visit_progress_tick(struct visits *all)
{
    const struct message working = {.type = MESSAGE_WORKING};
    uint64_t now_ms = clock_monotonic_ms(&all->node->clock);

    for (struct visit *v = all->first; v != NULL; v = v->next) {
        uint64_t silent_since_ms = max_u64(max_u64(v->reported_ms, v->challenged_ms), v->arrived_ms);
        if (v->detached || now_ms - silent_since_ms < VISIT_PROGRESS_MS || !is_advancing(v, now_ms))
            continue;

        v->reported_ms = now_ms;
        v->io->send(v->arg, &working); /* this is also how the node learns that a workload has left */
    }
}
