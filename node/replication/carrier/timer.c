/* timer: sets the carrier's single timer to its earliest deadline. */
#include "node/replication/carrier/inside.h"

static uint64_t peer_due(const struct peer *p)
{
    uint64_t due = UINT64_MAX;
    for (size_t i = 0; i < CALL_PLACES; i++)
        if (p->calls[i].state == CALL_ACTIVE && p->calls[i].until_ms < due)
            due = p->calls[i].until_ms;
    if (p->link != NULL && link_until_ms(p->link) < due)
        due = link_until_ms(p->link);
    if (peer_is_idle(p) && p->try_ms < due)
        due = p->try_ms;
    return due;
}

static uint64_t guest_due(const struct guest *g)
{
    uint64_t due = link_until_ms(g->link);
    return !g->left && g->name_until != 0 && g->name_until < due ? g->name_until : due;
}

void carrier_plan_by(struct carrier *c, uint64_t due_ms)
{
    uint64_t now = carrier_now(c), due = due_ms < c->box.due_ms ? due_ms : c->box.due_ms;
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
    if (c->stopping && c->stop_ms < due)
        due = c->stop_ms;
    for (size_t i = 0; i < c->peer_top; i++)
        if (c->peers[i] != NULL && peer_due(c->peers[i]) < due)
            due = peer_due(c->peers[i]);
    for (const struct guest *g = c->guests; g != NULL; g = g->next)
        if (guest_due(g) < due)
            due = guest_due(g);
    (void)uv_timer_stop(&c->timer);
    c->planned_ms = c->box.due_ms = UINT64_MAX;
    carrier_plan_by(c, due);
}
