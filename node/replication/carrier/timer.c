/* timer: sets the carrier's single timer to its earliest deadline. */
#include "common/base/minmax.h"
#include "node/replication/carrier/inside.h"

static uint64_t peer_due(const struct peer *p)
{
    uint64_t due = UINT64_MAX;
    for (size_t i = 0; i < CALL_PLACES; i++)
        if (p->calls[i].state == CALL_ACTIVE)
            due = min_u64(due, p->calls[i].until_ms);
    if (p->link != NULL)
        due = min_u64(due, link_until_ms(p->link));
    if (peer_is_idle(p))
        due = min_u64(due, p->try_ms);
    return due;
}

static uint64_t guest_due(const struct guest *g)
{
    uint64_t due = link_until_ms(g->link);
    return !g->left && g->name_until != 0 ? min_u64(due, g->name_until) : due;
}

void carrier_plan_by(struct carrier *c, uint64_t due_ms)
{
    uint64_t now = carrier_now(c), due = min_u64(due_ms, c->box.due_ms);
    if (c->over || due >= c->planned_ms)
        return;

    c->planned_ms = due;
    (void)uv_timer_start(&c->timer, c->timer.timer_cb, due > now ? due - now : 0, 0);
}

void carrier_plan(struct carrier *c)
{
    uint64_t due = c->accept_ms != 0 ? c->accept_ms : UINT64_MAX;
    if (c->over)
        return;

    if (c->stopping)
        due = min_u64(due, c->stop_ms);
    for (size_t i = 0; i < c->peer_top; i++)
        if (c->peers[i] != NULL)
            due = min_u64(due, peer_due(c->peers[i]));
    for (const struct guest *g = c->guests; g != NULL; g = g->next)
        due = min_u64(due, guest_due(g));

    (void)uv_timer_stop(&c->timer);
    c->planned_ms = UINT64_MAX;
    c->box.due_ms = UINT64_MAX;
    carrier_plan_by(c, due);
}
