/* rosters: under load one member joins, one leaves, one gets another mirror key. */
#include "tests/sim/gossip/scenario.h"

#define LEAVER 1u
#define REKEYED 2u

/* It reaches one node after the other, while they work. */
static void spread(struct world *w, uint32_t roster)
{
    for (uint32_t left = w->s.nodes; left > 0;) {
        uint32_t i = (uint32_t)chance(w, w->s.nodes);
        world_run(w, chance(w, 150));
        if (w->nodes[i].roster == roster)
            continue;
        bool is_new_key = w->rosters[roster].rekeyed == i; /* it takes a restart */
        if (is_new_key)
            node_crash(w, i);
        node_roster(w, i, roster);
        if (is_new_key)
            node_start(w, i);
        left = 0;
        for (uint32_t k = 0; k < w->s.nodes; k++)
            left += w->nodes[k].roster != roster;
    }
}

static bool all_have_the_leavers(struct world *w)
{
    for (uint32_t i = 0; i < w->s.nodes; i++)
        if (i != LEAVER && w->nodes[i].kind == HONEST &&
            w->nodes[i].disk.holds[LEAVER].held.size < w->nodes[LEAVER].disk.own.size)
            return false;
    return true;
}

/* Everybody's last head is confirmed, and the one with the new key has cosigned it too. */
static bool all_cosigned(struct world *w)
{
    bool is_over = newest_confirmed(w);
    for (uint32_t i = 0; i < w->s.nodes && is_over; i++) {
        const struct node *n = &w->nodes[i];
        bool is_signed = !n->up || n->kind != HONEST || i == REKEYED;
        for (unsigned k = 0; k < 8 && !is_signed; k++)
            is_signed = n->rounds[k].head.size == n->disk.own.size && set_has(&n->rounds[k].signed_by, REKEYED);
        is_over = is_signed;
    }
    return is_over;
}

static void change_rosters(struct world *w)
{
    struct set all = {0}, rest = {0};
    uint32_t newcomer = w->s.nodes - 1;
    for (uint32_t i = 0; i < w->s.nodes; i++) {
        set_add(&all, i);
        if (i != LEAVER)
            set_add(&rest, i);
    }
    node_roster(w, newcomer, world_roster(w, &all, NOBODY));
    node_start(w, newcomer);
    spread(w, 1);
    world_run(w, 2000);
    w->nodes[LEAVER].writes = false; /* it goes when the others have all of its log */
    world_run(w, 20);                /* what it has begun is signed */
    run_until(w, all_have_the_leavers, SETTLE_MS);
    (void)world_roster(w, &rest, NOBODY);
    spread(w, 2);
    node_crash(w, LEAVER);
    (void)world_roster(w, &rest, REKEYED);
    spread(w, 3);
    world_run(w, 1000);
}

static int roster_world(uint64_t seed, const struct order *o, uint64_t *confirms)
{
    struct settings s = settings_of(seed, 8, o);
    struct world w;
    s.loss = 500;
    s.newcomers = 1;
    s.forkers = seed % 2 == 0;
    world_open(&w, &s);
    w.write_every_ms = 100;
    for (uint32_t i = 0; i + 1 < s.nodes; i++)
        node_start(&w, i);
    run_until(&w, is_ready, READY_MS);
    world_run(&w, 1000);
    change_rosters(&w);
    (void)finish(&w);
    if (run_until(&w, all_cosigned, SETTLE_MS) >= SETTLE_MS)
        violate(&w, "rosters", "%s", "a last head is not confirmed, or not cosigned with the new key");
    *confirms += w.oracle.confirms;
    int failed = judge(&w, "rosters");
    world_close(&w);
    return failed;
}

int scenario_rosters(const struct order *o)
{
    uint64_t confirms = 0, count = o->count > 0 ? o->count : o->is_long ? 5000 : 100;
    int failed = 0;
    for (uint64_t i = 0; i < count; i++)
        failed |= roster_world(o->seed + i, o, &confirms);
    (void)printf("%llu worlds: one member joined, one left, one got another mirror key; %llu heads confirmed\n",
                 (unsigned long long)count, (unsigned long long)confirms);
    return failed;
}
