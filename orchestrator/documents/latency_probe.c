/* latency_probe: dials each node once, and closes the connection as soon as it is ready. */
#include "orchestrator/documents/latency_probe.h"
#include "common/base/minmax.h"
#include "common/dial/dial.h"
#include "orchestrator/base/loop.h"
#include <stdlib.h>

struct probe {
    struct probe_round *probing;
    const struct roster_node *node;
    struct dial *dial; /* NULL when finished */
    uint64_t started_ms;
};

struct probe_round {
    const struct latency_probe_request *order;
    struct node_hints *health;
    struct probe probes[NODE_HINTS_MAX];
    size_t count, open;
    bool busy;
};

static void probe_end(struct probe *p, bool down)
{
    struct probe_round *s = p->probing;
    uint64_t now = loop_now_ms(s->order->loop);
    node_hints_record(s->health, p->node->name, down, down ? 0 : now - p->started_ms + 1, now);

    dial_close(p->dial);
    p->dial = NULL;
    s->busy = --s->open > 0;
}

static void on_ready(void *arg, struct conn *, const struct tls_peer *)
{
    probe_end(arg, false);
}

static void on_close(void *arg, const struct err *)
{
    probe_end(arg, true);
}

static void on_message(void *, struct message *m)
{
    message_free(m);
}

static bool allowed(void *, enum message_type)
{
    return false;
}

static bool is_due(const struct probe_round *s, const struct roster_node *node)
{
    const struct chain_hint *known = node_hints_find(s->health, node->name);
    for (size_t i = 0; i < s->count; i++)
        if (s->probes[i].node == node)
            return false;

    return s->count < NODE_HINTS_MAX && needs_allow(s->order->needs, node) &&
           (known == NULL || known->down || known->latency_ms == 0);
}

static void probe_start(struct probe_round *s, struct tls_context *tls, const struct roster_node *node)
{
    static const struct dial_events events = {on_ready, on_message, on_close, allowed};
    const struct dial_target to = {.node = node, .source = s->order->source, .proxy = depot_proxy(s->order->depot)};
    struct probe *p = &s->probes[s->count++];
    struct err why = {0};
    *p = (struct probe){.probing = s, .node = node, .started_ms = loop_now_ms(s->order->loop)};

    s->open++;
    s->busy = true;
    if (dial_start(s->order->loop, tls, &to, &events, p, &p->dial, &why) != 0)
        probe_end(p, true);
}

int latency_probe_run(const struct latency_probe_request *o, struct node_hints *h, struct err *err)
{
    const struct document *roster = shelf_roster(depot_shelf(o->depot));
    struct tls_context *tls = NULL;
    TRY(depot_tls(o->depot, &tls, err));

    struct probe_round *s = calloc(1, sizeof(*s));
    if (s == NULL)
        return err_nomem(err);
    s->order = o;
    s->health = h;

    for (size_t i = 0; i < o->envelope->stage_count; i++)
        for (size_t m = 0; m < o->envelope->stages[i].count; m++) {
            const struct roster_node *node = roster_find(roster, bytes_str(o->envelope->stages[i].members[m].node));
            if (node != NULL && is_due(s, node))
                probe_start(s, tls, node);
        }

    uint64_t until_ms = loop_now_ms(o->loop) + o->needs->latency_ms;
    (void)!loop_run_while(o->loop, &s->busy, min_u64(until_ms, o->until_ms));

    /* A node that has not answered by now counts as down. */
    for (size_t i = 0; i < s->count; i++)
        if (s->probes[i].dial != NULL)
            probe_end(&s->probes[i], true);

    free(s);
    if (loop_is_cancelled(o->loop))
        return err_set(err, ERR_CANCELLED, "the caller cancelled the call");
    return 0;
}
