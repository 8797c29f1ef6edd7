/* scenario: convergence, rollbacks, forks, liars, partitions, outages, and broken worlds. */
#include "tests/sim/gossip/scenario.h"
#include <stdlib.h>
#include <string.h>

#define STEP_MS 50u
#define PROOF_MS 2000u /* after a network healed that was apart for at most 1.5 s; later, reconnecting takes longer */

struct settings settings_of(uint64_t seed, uint32_t nodes, const struct order *o)
{
    return (struct settings){.seed = seed,
                             .nodes = nodes,
                             .authors = nodes,
                             .delay_min_ms = 5,
                             .delay_max_ms = 50,
                             .duplicates = 100,
                             .clocks = true,
                             .trace = o->trace};
}

void start_all(struct world *w)
{
    for (uint32_t i = 0; i < w->s.nodes; i++)
        node_start(w, i);
}

static bool all_ready(const struct world *w)
{
    for (uint32_t i = 0; i < w->s.nodes; i++)
        if (w->nodes[i].up && w->nodes[i].kind == HONEST && !gossip_is_ready(w->nodes[i].g) && !w->nodes[i].halted)
            return false;
    return true;
}

uint64_t run_until(struct world *w, bool (*what)(struct world *w), uint64_t ms)
{
    uint64_t began = w->now;
    while (!what(w) && w->now - began < ms)
        world_run(w, STEP_MS);
    return w->now - began;
}

bool is_ready(struct world *w)
{
    return all_ready(w);
}

uint64_t finish(struct world *w)
{
    w->write_every_ms = 0;
    world_run(w, 20); /* what was begun is signed */
    uint64_t took = run_until(w, world_is_whole, SETTLE_MS);
    oracle_end(w);
    return took;
}

int judge(struct world *w, const char *what)
{
    int failed = w->oracle.violations > 0;
    if (failed)
        (void)printf("seed %llu FAILS: %s: %s\n    replay: gossip_sim %s --seed %llu --trace\n",
                     (unsigned long long)w->s.seed, w->oracle.property, w->oracle.why, what,
                     (unsigned long long)w->s.seed);
    return failed;
}

/* ---- convergence */

static uint64_t percentile(const struct lag *l, double part)
{
    uint64_t seen = 0;
    for (uint64_t ms = 0; ms <= LAG_MAX_MS; ms++) {
        seen += l->count[ms];
        if (l->total > 0 && (double)seen >= part * (double)l->total)
            return ms;
    }
    return LAG_MAX_MS;
}

struct converge_row {
    uint32_t nodes, resent, loss, limit_ms; /* of 10,000; the 99th percentile */
    double copies;
};

static void print_row(const struct world *w, const struct converge_row *r, const struct order *o, uint64_t ready,
                      double bytes, uint64_t settled, bool ok)
{
    const char *row =
        o->is_json ? "{\"nodes\":%u,\"resent\":%.2f,\"lost\":%.2f,\"entries\":%llu,\"ready_ms\":%llu,"
                     "\"p50_ms\":%llu,\"p99_ms\":%llu,\"max_ms\":%llu,\"confirmed_p99_ms\":%llu,"
                     "\"confirmed_max_ms\":%llu,\"copies\":%.2f,"
                     "\"bytes_per_node_s\":%.0f,\"messages\":%llu,\"settled_ms\":%llu,\"ok\":%d}\n"
                   : "%5u %5.1f%% %5.1f%% %8llu %6llu %6llu %6llu %6llu %6llu %6llu %7.2f %10.0f %10llu %8llu  ok=%d\n";
    (void)printf(row, r->nodes, r->resent / 100.0, r->loss / 100.0, (unsigned long long)w->entries,
                 (unsigned long long)ready, (unsigned long long)percentile(&w->lag, 0.5),
                 (unsigned long long)percentile(&w->lag, 0.99), (unsigned long long)w->lag.max,
                 (unsigned long long)percentile(&w->confirm, 0.99), (unsigned long long)w->confirm.max,
                 (double)w->copies / (double)(w->entries * (r->nodes - 1)), bytes, (unsigned long long)w->messages,
                 (unsigned long long)settled, ok);
    (void)fflush(stdout);
}

static int converge(const struct converge_row *r, const struct order *o)
{
    struct settings s = settings_of(o->seed, r->nodes, o);
    struct world w;
    s.authors = r->nodes < 50 ? r->nodes : 50;
    s.duplicates = 0;
    s.resent = r->resent;
    s.loss = r->loss;
    world_open(&w, &s);
    start_all(&w);
    uint64_t ready = run_until(&w, is_ready, READY_MS), quiet = w.bytes, began = w.now;
    w.copies = w.messages = 0;
    w.write_every_ms = 500;
    for (uint32_t i = 0; i < s.authors; i++)
        later(&w, 1 + chance(&w, 500), EV_WRITE, i, NOBODY, NULL, 0);
    world_run(&w, r->nodes >= 5000 ? 2000 : o->is_long ? 20000 : 5000);
    double bytes = (double)(w.bytes - quiet) / r->nodes / ((double)(w.now - began) / 1000);
    uint64_t settled = finish(&w);
    double copies = (double)w.copies / (double)(w.entries * (r->nodes - 1));
    bool ok = judge(&w, "convergence") == 0 && percentile(&w.lag, 0.99) <= r->limit_ms &&
              percentile(&w.confirm, 0.99) <= (r->loss == 0 ? 1000 : 3 * GOSSIP_CALL_MS) && copies <= r->copies &&
              ready < READY_MS;
    print_row(&w, r, o, ready, bytes, settled, ok);
    world_close(&w);
    return !ok;
}

/* Packets are lost, as they are below TCP; a message that never comes costs its caller two seconds. */
int scenario_convergence(const struct order *o)
{
    static const struct converge_row rows[] = {
        {5, 0, 0, 250, 2.0},       {5, 500, 0, 250 + 200, 2.0}, {5, 0, 500, 3000, 2.0},  {50, 0, 0, 6000, 1.1},
        {50, 500, 0, 6000, 1.1},   {50, 0, 500, 8000, 1.2},     {500, 0, 0, 10000, 1.1}, {500, 500, 0, 10000, 1.1},
        {500, 0, 500, 12000, 1.2}, {5000, 500, 0, 15000, 1.1},
    };
    int failed = 0;
    if (!o->is_json)
        (void)printf("nodes resent   lost  entries  ready    p50    p99    max  c.p99  c.max  copies   B/node/s "
                     "  messages  settled\n");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        if ((o->nodes == rows[i].nodes && (o->nodes < 500 || rows[i].loss == 0)) ||
            (o->nodes == 0 && (rows[i].nodes < 500 || o->is_long)))
            failed |= converge(&rows[i], o);
    return failed;
}

/* ---- rollbacks */

struct rollback_counts {
    uint64_t made, behind, recovered, lost, unheard, frozen;
};

bool newest_confirmed(struct world *w)
{
    for (uint32_t i = 0; i < w->s.authors; i++)
        if (w->nodes[i].kind == HONEST && w->nodes[i].up && w->oracle.confirmed[i].size < w->nodes[i].disk.own.size)
            return false;
    return true;
}

/* One disk after the other is set back; `in_flight`: whatever is under way, else all was confirmed. */
static int rollback_world(uint64_t seed, bool in_flight, const struct order *o, struct rollback_counts *c)
{
    struct settings s = settings_of(seed, seed % 2 == 0 ? 5 : 7, o);
    struct world w;
    world_open(&w, &s);
    w.write_every_ms = 100;
    start_all(&w);
    run_until(&w, is_ready, READY_MS);
    for (unsigned i = 0; i < 5; i++) {
        uint32_t who = (uint32_t)chance(&w, s.nodes);
        world_run(&w, 300 + chance(&w, 400));
        node_copy(&w, who);
        world_run(&w, chance(&w, 1500));
        if (!in_flight) {
            w.write_every_ms = 0;
            run_until(&w, newest_confirmed, READY_MS);
        }
        uint64_t was = w.nodes[who].disk.own.size;
        node_set_back(&w, who);
        c->behind += w.nodes[who].disk.own.size < was;
        c->made++;
        w.write_every_ms = 100;
        world_run(&w, chance(&w, 500));
        node_start(&w, who);
        run_until(&w, is_ready, READY_MS);
        for (uint32_t k = 0; k < s.nodes && !in_flight; k++)
            later(&w, 1 + chance(&w, 100), EV_WRITE, k, NOBODY, NULL, 0);
    }
    (void)finish(&w);
    c->recovered += w.oracle.recovered;
    c->lost += w.oracle.self_forks;
    c->unheard += w.oracle.unheard;
    for (uint32_t i = 0; i < s.nodes * s.nodes; i++)
        c->frozen += w.nodes[i / s.nodes].disk.holds[i % s.nodes].frozen;
    if (!in_flight && w.oracle.self_forks > 0)
        violate(&w, "single", "all was confirmed, and somebody signed twice");
    int failed = judge(&w, "rollbacks");
    world_close(&w);
    return failed;
}

int scenario_rollbacks(const struct order *o)
{
    int failed = 0;
    uint64_t most = o->count > 0 ? o->count : 1000;
    for (unsigned in_flight = 0; in_flight < 2; in_flight++) {
        struct rollback_counts c = {0};
        uint64_t wanted = in_flight ? (most + 1) / 2 : most;
        for (uint64_t i = 0; c.behind < wanted && i < most; i++)
            failed |= rollback_world(o->seed + i, in_flight != 0, o, &c);
        (void)printf("%s: %llu disks set back, %llu of them behind what was signed, %llu tails back from mirrors, "
                     "%llu signed heads lost that no mirror had ever had\n",
                     in_flight ? "in the middle of rounds" : "after all was confirmed", (unsigned long long)c.made,
                     (unsigned long long)c.behind, (unsigned long long)c.recovered, (unsigned long long)c.lost);
        failed |= c.behind < wanted || c.recovered == 0 ||
                  (!in_flight && c.recovered != c.behind) | (c.unheard != c.lost) | (c.frozen != 0);
    }
    return failed;
}

/* ---- forks, also with liars */

struct fork_counts {
    uint64_t worlds, both_sides, proven, two, confirms, worst_ms;
};

static bool all_have_proof(struct world *w)
{
    for (uint32_t i = 0; i < w->s.nodes; i++)
        if (w->nodes[i].kind == HONEST && !w->nodes[i].disk.holds[0].frozen)
            return false;
    return true;
}

static bool seen_on_both(struct world *w)
{
    const struct node *first = NULL;
    for (uint32_t i = 0; i < w->s.nodes; i++) {
        const struct node *n = &w->nodes[i];
        if (n->kind != HONEST || n->disk.holds[0].held.size == 0)
            continue;
        if (first != NULL && !tree_goes(&w->logs[0], first->disk.holds[0].held, n->disk.holds[0].held))
            return true;
        if (first == NULL || n->disk.holds[0].held.size > first->disk.holds[0].held.size)
            first = n;
    }
    return false;
}

/* Honest nodes fall apart into the two sides that the author tells different things; then the network heals. */
static void part(struct world *w)
{
    struct set side = {0}, other = {0};
    for (uint32_t i = 1; i < w->s.nodes; i++)
        if (w->nodes[i].kind == HONEST)
            set_add(chance(w, 2) != 0 ? &side : &other, i);
    world_cut(w, &side, &other);
    world_cut(w, &other, &side);
}

static int fork_world(uint64_t seed, uint32_t nodes, uint32_t liars, const struct order *o, struct fork_counts *c)
{
    struct settings s = settings_of(seed, nodes, o);
    struct world w;
    s.forkers = 1;
    s.liars = liars;
    world_open(&w, &s);
    w.write_every_ms = 200;
    start_all(&w);
    run_until(&w, is_ready, READY_MS);
    part(&w);
    world_run(&w, 500 + chance(&w, 1000));
    bool both = seen_on_both(&w);
    world_heal(&w);
    uint64_t took = both ? run_until(&w, all_have_proof, 30000) : 0;
    world_run(&w, 2000);
    (void)finish(&w);
    bool is_two = strcmp(w.oracle.property, "two") == 0;
    c->worlds++;
    c->both_sides += both;
    c->proven += both && all_have_proof(&w);
    c->two += is_two;
    c->confirms += w.oracle.confirms_of[0];
    c->worst_ms = took > c->worst_ms ? took : c->worst_ms;
    int failed = liars <= w.f || !is_two ? judge(&w, "forks") : 0;
    world_close(&w);
    return failed;
}

/* Only a fork with honest nodes on both sides counts; some authors come to none before the network heals. */
static int forks(uint32_t nodes, uint32_t liars, uint64_t count, const struct order *o)
{
    struct fork_counts c = {0};
    int failed = 0;
    uint64_t most = o->trace != NULL ? 1 : 2 * count + 20;
    for (uint64_t i = 0; c.both_sides < count && i < most; i++)
        failed |= fork_world(o->seed + i, nodes, liars, o, &c);
    (void)printf(
        "%u nodes, %u liars: %llu forks with honest nodes on both sides in %llu worlds, %llu of them proven to all, "
        "%llu ms after the network healed at the latest; %llu heads confirmed, two that do not go together in %llu\n",
        nodes, liars, (unsigned long long)c.both_sides, (unsigned long long)c.worlds, (unsigned long long)c.proven,
        (unsigned long long)c.worst_ms, (unsigned long long)c.confirms, (unsigned long long)c.two);
    (void)fflush(stdout);
    bool is_beyond = liars > (nodes - 2) / 3;
    uint64_t limit = PROOF_MS + (liars > 0 ? GOSSIP_CALL_MS : 0); /* a liar may leave one call unanswered */
    limit += nodes > GOSSIP_DIRECT_MAX ? GOSSIP_BATCH_MS : 0;
    return failed | (c.both_sides < count) | (c.proven < c.both_sides) | (!is_beyond && c.worst_ms > limit) |
           (count >= 20 && is_beyond != (c.two > 0));
}

int scenario_forks(const struct order *o)
{
    uint64_t count = o->count > 0 ? o->count : 1000;
    int failed = forks(5, 0, count - count / 2, o) | forks(7, 0, count / 2, o);
    return count < 200 ? failed : failed | forks(40, 0, count / 100, o);
}

int scenario_liars(const struct order *o)
{
    uint64_t count = o->count > 0 ? o->count : 1000;
    int failed = forks(5, 1, count - count / 2, o) | forks(10, 2, count / 2, o);
    if (count < 200)
        return failed;
    (void)printf("one liar more than f, the documented limit:\n");
    return failed | forks(5, 2, count / 10, o);
}

/* ---- partitions */

static uint64_t confirms_on(const struct world *w, const struct set *side)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < w->s.nodes; i++)
        sum += set_has(side, i) ? w->oracle.confirms_of[i] : 0;
    return sum;
}

static int partition(uint32_t nodes, uint32_t small, bool large_confirms, uint64_t ms, const struct order *o)
{
    struct settings s = settings_of(o->seed, nodes, o);
    struct world w;
    world_open(&w, &s);
    w.write_every_ms = 20;
    start_all(&w);
    run_until(&w, is_ready, READY_MS);
    world_run(&w, 2000);
    struct set a = {0}, b = {0};
    for (uint32_t i = 0; i < nodes; i++)
        set_add(i < small ? &a : &b, i);
    world_cut(&w, &a, &b);
    world_cut(&w, &b, &a);
    world_run(&w, 200); /* answers that were on their way */
    uint64_t a_before = confirms_on(&w, &a), b_before = confirms_on(&w, &b);
    world_run(&w, ms);
    uint64_t a_during = confirms_on(&w, &a) - a_before, b_during = confirms_on(&w, &b) - b_before;
    world_heal(&w);
    uint64_t took = finish(&w);
    int failed = judge(&w, "partitions") | (a_during != 0) | ((b_during > 0) != large_confirms);
    (void)printf(
        "%u|%u for %llu s: %llu confirmed on the small side, %llu on the large one; %llu entries in all, the same "
        "everywhere %llu ms after\n",
        small, nodes - small, (unsigned long long)ms / 1000, (unsigned long long)a_during, (unsigned long long)b_during,
        (unsigned long long)w.entries, (unsigned long long)took);
    world_close(&w);
    return failed | (took > (o->is_long ? 15000 : 5000)); /* what ten minutes have written needs longer to transfer */
}

int scenario_partitions(const struct order *o)
{
    uint64_t ms = o->is_long ? 600000 : 20000;
    return partition(5, 1, true, ms, o) | partition(5, 2, false, ms, o) | partition(7, 2, true, ms, o);
}

/* ---- outages: a quorum is all that is left, and one of it was away */

#define AWAY_MS 3000u
#define BACK_MS 6000u /* so long after that at most; rounds take up to 2 s then, and some fail */

static uint64_t outage_world(uint64_t seed, const struct order *o, int *failed)
{
    struct settings s = settings_of(seed, 7, o);
    struct world w;
    s.duplicates = 0;
    world_open(&w, &s);
    w.write_every_ms = 50;
    start_all(&w);
    run_until(&w, is_ready, READY_MS);
    node_crash(&w, 0);
    node_crash(&w, 1);
    world_run(&w, 1000);
    node_crash(&w, 2);
    world_run(&w, AWAY_MS);
    node_start(&w, 2);
    world_run(&w, 20000);
    (void)finish(&w);
    run_until(&w, newest_confirmed, SETTLE_MS);
    *failed |= judge(&w, "outages");
    uint64_t longest = w.confirm.max;
    world_close(&w);
    return longest;
}

int scenario_outages(const struct order *o)
{
    uint64_t count = o->count > 0 ? o->count : 50, longest = 0;
    int failed = 0;
    for (uint64_t i = 0; i < count; i++) {
        uint64_t ms = outage_world(o->seed + i, o, &failed);
        longest = ms > longest ? ms : longest;
    }
    (void)printf("%llu worlds of 7 with 2 away, and a third for %u ms: every entry confirmed within %llu ms\n",
                 (unsigned long long)count, AWAY_MS, (unsigned long long)longest);
    return failed | (longest > AWAY_MS + BACK_MS);
}

/* ---- peers: one of five is away, or as good as that; the others confirm as before */

enum peer { PEER_WELL, PEER_DEAD, PEER_SILENT, PEER_SLOW, PEER_COUNT };

/* ret: the 99th percentile of what the others' entries waited for their quorum */
static uint64_t peer_world(uint64_t seed, enum peer last, const struct order *o, int *failed)
{
    struct settings s = settings_of(seed, 5, o);
    struct world w;
    struct set one = {0}, rest = {0};
    s.authors = 4;
    s.duplicates = 0;
    s.slow_bytes_s = last == PEER_SLOW ? 1000 : 0;
    world_open(&w, &s);
    start_all(&w);
    run_until(&w, is_ready, READY_MS);
    for (uint32_t i = 0; i < s.nodes; i++)
        set_add(i == 4 ? &one : &rest, i);
    if (last == PEER_DEAD)
        node_crash(&w, 4);
    if (last == PEER_SILENT) {
        world_cut(&w, &one, &rest);
        world_cut(&w, &rest, &one);
    }
    w.write_every_ms = 20;
    for (uint32_t i = 0; i < s.authors; i++)
        later(&w, 1 + chance(&w, 20), EV_WRITE, i, NOBODY, NULL, 0);
    world_run(&w, 10000);
    uint64_t ms = percentile(&w.confirm, 0.99);
    *failed |= judge(&w, "peers");
    world_close(&w);
    return ms;
}

/* Within a tenth, as the mean of all worlds: three of the four mirrors are needed, so of three left the slowest counts.
 */
int scenario_peers(const struct order *o)
{
    static const char *const names[PEER_COUNT] = {"well", "dead", "silent", "slow (1 kB/s)"};
    uint64_t count = o->count > 0 ? o->count : 40, sum[PEER_COUNT] = {0};
    int failed = 0;
    for (int last = 0; last < PEER_COUNT; last++) {
        for (uint64_t i = 0; i < count; i++)
            sum[last] += peer_world(o->seed + i, (enum peer)last, o, &failed);
        (void)printf("the fifth node is %s: the others' entries are confirmed within %.1f ms (99 %%)\n", names[last],
                     (double)sum[last] / (double)count);
        failed |= sum[last] * 10 > sum[PEER_WELL] * 11;
    }
    return failed;
}

/* ---- broken worlds: each property fails first for what it is there to notice */

static void break_world(uint64_t seed, enum sabotage b, const struct order *o, char property[16])
{
    struct settings s = settings_of(seed, b == SABOTAGE_NO_REPAIR ? 24 : 7, o);
    struct world w;
    s.sabotage = b;
    s.forkers = b == SABOTAGE_SMALL_QUORUM || b == SABOTAGE_DEAF_TO_FORKS || b == SABOTAGE_CARELESS_MIRROR;
    s.liars = b == SABOTAGE_SMALL_QUORUM ? 3 : b == SABOTAGE_FALSE_PROOF || b == SABOTAGE_BLIND_COUNT;
    s.two_faced = b == SABOTAGE_CARELESS_MIRROR;
    world_open(&w, &s);
    w.write_every_ms = 100;
    start_all(&w);
    world_run(&w, 500);
    if (s.forkers > 0)
        part(&w);
    for (unsigned i = 0; i < 4; i++) {
        world_run(&w, 500);
        node_copy(&w, 2);
        world_run(&w, 1000);
        if (b == SABOTAGE_LOST_TAIL || b == SABOTAGE_SHORT_TAIL)
            node_set_back(&w, 2);
        else
            node_crash(&w, 1 + i);
        world_run(&w, 300);
        node_start(&w, 2);
        node_start(&w, 1 + i);
    }
    world_heal(&w);
    (void)finish(&w);
    (void)snprintf(property, 16, "%s", w.oracle.property);
    world_close(&w);
}

int scenario_broken(const struct order *o)
{
    int failed = 0;
    for (int b = SABOTAGE_NONE + 1; b < SABOTAGE_COUNT; b++) {
        char property[16] = "";
        const char *expected = sabotage_property((enum sabotage)b);
        uint64_t seed = o->seed;
        for (; seed < o->seed + 200 && property[0] == '\0'; seed++) /* SHORT_TAIL shows in one of thirty */
            break_world(seed, (enum sabotage)b, o, property);
        bool ok = strcmp(property, expected) == 0;
        (void)printf("%-4s %-18s breaks %s%s%s, seed %llu\n", ok ? "ok" : "FAIL", sabotage_name((enum sabotage)b),
                     property[0] != '\0' ? property : "nothing", ok ? "" : " and should break ", ok ? "" : expected,
                     (unsigned long long)seed - 1);
        failed |= !ok;
    }
    char property[16] = "";
    for (uint64_t seed = o->seed; seed < o->seed + 30 && property[0] == '\0'; seed++)
        break_world(seed, SABOTAGE_NONE, o, property);
    (void)printf("%-4s without sabotage %s breaks\n", property[0] == '\0' ? "ok" : "FAIL",
                 property[0] == '\0' ? "nothing" : property);
    return failed | (property[0] != '\0');
}
