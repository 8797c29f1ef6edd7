/* cost: what a walk, an idle hour and a node's return after a day cost networks of 7 to 200 nodes, in counts.
 *
 * Ten walks a second, each with a grant at four nodes chosen by chance; a datacenter's delays. Every segment that is
 * stored costs a real node one verification and at most one commit. The idle hour is
 * extrapolated from 90 s, except with --long. */
#include "tests/sim/gossip/scenario.h"

#define WALK_MS 100u
#define VISITS 4u
#define WARM_UP_MS 5000u
#define HOUR_MS 3600000u
#define DAY_ENTRIES (24u * 3600u * 10u * VISITS)

struct counts {
    double messages, bytes, segments, cosignatures;
};

struct cost {
    struct counts walk, idle_hour, day; /* idle_hour: of one node; day: of the whole network */
    uint64_t everywhere_ms, confirmed_ms, ready_ms, caught_up_ms;
};

static struct counts counted(const struct world *w)
{
    return (struct counts){(double)w->messages, (double)w->bytes, (double)w->stores, (double)w->cosignatures};
}

static struct counts since(const struct world *w, struct counts before, double units)
{
    struct counts now = counted(w);
    return (struct counts){(now.messages - before.messages) / units, (now.bytes - before.bytes) / units,
                           (now.segments - before.segments) / units, (now.cosignatures - before.cosignatures) / units};
}

static void walk_for(struct world *w, uint64_t ms)
{
    for (uint64_t at = 0; at < ms; at += WALK_MS) {
        uint32_t first = (uint32_t)chance(w, w->s.nodes);
        for (uint32_t i = 0; i < VISITS; i++)
            later(w, 1 + 15 * i, EV_COMMIT, (first + i) % w->s.nodes, NOBODY, NULL, 1);
        world_run(w, WALK_MS);
    }
}

/* The day is not played: the others start with it on their disks. */
static void return_after_a_day(struct world *w, struct cost *c)
{
    uint32_t away = w->s.nodes - 1;
    for (uint32_t i = 0; i < w->s.nodes; i++)
        node_crash(w, i);
    for (uint32_t a = 0; a < away; a++) {
        struct head h = {.size = w->nodes[a].disk.own.size + DAY_ENTRIES / away};
        w->logs[a].branches[0].tip = h.size;
        w->nodes[a].disk.own = w->oracle.confirmed[a] = h;
        for (uint32_t i = 0; i < away; i++)
            if (i != a)
                w->nodes[i].disk.holds[a].held = w->nodes[i].disk.holds[a].newest = h;
    }
    for (uint32_t i = 0; i < away; i++)
        node_start(w, i);
    world_run(w, WARM_UP_MS);
    struct counts before = counted(w);
    node_start(w, away);
    c->ready_ms = run_until(w, is_ready, READY_MS);
    c->caught_up_ms = c->ready_ms + finish(w);
    c->day = since(w, before, 1);
}

static int measure(uint32_t nodes, const struct order *o, struct cost *c)
{
    struct settings s = settings_of(o->seed, nodes, o);
    struct world w;
    uint64_t walk_ms = o->is_long ? 60000 : 10000, idle_ms = o->is_long ? HOUR_MS : 90000;
    s.delay_min_ms = 1;
    s.delay_max_ms = 2;
    s.duplicates = 0;
    world_open(&w, &s);
    start_all(&w);
    run_until(&w, is_ready, READY_MS);
    walk_for(&w, WARM_UP_MS);
    struct counts before = counted(&w);
    walk_for(&w, walk_ms);
    c->walk = since(&w, before, (double)walk_ms / WALK_MS);
    (void)finish(&w);
    c->everywhere_ms = w.lag.max;
    c->confirmed_ms = w.confirm.max;
    world_run(&w, WARM_UP_MS);
    before = counted(&w);
    world_run(&w, idle_ms);
    c->idle_hour = since(&w, before, nodes * (double)idle_ms / HOUR_MS);
    return_after_a_day(&w, c);
    int failed = judge(&w, "cost");
    world_close(&w);
    return failed;
}

static void print_cost(uint32_t nodes, const struct cost *c, const struct order *o, bool ok)
{
    const char *row =
        o->is_json ? "{\"nodes\":%u,\"walk_messages\":%.1f,\"walk_bytes\":%.0f,\"walk_segments\":%.1f,"
                     "\"walk_cosignatures\":%.1f,\"confirmed_ms\":%llu,\"everywhere_ms\":%llu,\"idle_messages\":%.0f,"
                     "\"idle_bytes\":%.0f,\"day_bytes\":%.0f,\"day_segments\":%.0f,\"ready_ms\":%llu,\"ok\":%d}\n"
                   : "%5u %9.1f %8.0f %9.1f %13.1f %10llu %11llu | %9.0f %9.0f | %11.0f %9.0f %9llu  ok=%d\n";
    (void)printf(row, nodes, c->walk.messages, c->walk.bytes, c->walk.segments, c->walk.cosignatures,
                 (unsigned long long)c->confirmed_ms, (unsigned long long)c->everywhere_ms, c->idle_hour.messages,
                 c->idle_hour.bytes, c->day.bytes, c->day.segments, (unsigned long long)c->ready_ms, ok);
    (void)fflush(stdout);
}

/* The most that a walk may cost. Sizes without a row are measured only. At seven, 24 would mean that no mirror rests.
 */
static const struct limit {
    uint32_t nodes;
    double messages, segments, cosignatures;
    uint64_t everywhere_ms;
} limits[] = {{7, 51, 23, 23, 250}, {40, 190, 80, 52, 10000}, {200, 1400, 650, 62, 15000}};

static int judged(uint32_t nodes, const struct order *o)
{
    struct cost c = {.ready_ms = 0};
    bool ok = measure(nodes, o, &c) == 0 && c.idle_hour.segments == 0 && c.idle_hour.cosignatures == 0 &&
              c.day.bytes < 1.25 * DAY_ENTRIES * ENTRY_BYTES;
    for (const struct limit *l = limits; l < limits + sizeof(limits) / sizeof(*limits); l++)
        if (l->nodes == nodes)
            ok = ok && c.walk.messages <= l->messages && c.walk.segments <= l->segments &&
                 c.walk.cosignatures <= l->cosignatures && c.everywhere_ms <= l->everywhere_ms;
    print_cost(nodes, &c, o, ok);
    return !ok;
}

int scenario_cost(const struct order *o)
{
    int failed = 0;
    if (!o->is_json)
        (void)printf("      a walk                                     ms, at most            | a node's idle hour  | "
                     "a return after a day\n"
                     "nodes  messages    bytes  segments  cosignatures  confirmed  everywhere |  messages     bytes | "
                     "      bytes  segments  ready ms\n");
    if (o->nodes > 0)
        return judged(o->nodes, o);
    for (size_t i = 0; i < sizeof(limits) / sizeof(*limits); i++)
        failed |= judged(limits[i].nodes, o);
    return failed;
}
