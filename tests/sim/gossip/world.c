/* world: virtual time, chance, links, faults, and the nodes' lives. */
#include "tests/sim/gossip/world.h"
#include <assert.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define TICK_MS 20u
#define HOUR_MS 3600000u
#define RESENDS 3u
#define RESEND_MS 200u /* Linux: the least time before TCP sends again; then doubled */

const char *sabotage_name(enum sabotage s)
{
    static const char *const name[] = {[SABOTAGE_NONE] = "none",
#define SABOTAGE_WORD(word, property) [SABOTAGE_##word] = #word,
                                       SABOTAGES(SABOTAGE_WORD)
#undef SABOTAGE_WORD
    };
    return name[s];
}

const char *sabotage_property(enum sabotage s)
{
    static const char *const name[] = {[SABOTAGE_NONE] = "",
#define SABOTAGE_WORD(word, property) [SABOTAGE_##word] = (property),
                                       SABOTAGES(SABOTAGE_WORD)
#undef SABOTAGE_WORD
    };
    return name[s];
}

/* ---- chance: splitmix64 */

uint64_t chance(struct world *w, uint64_t below)
{
    return below > 0 ? mix(w->chance += UINT64_C(0x9e3779b97f4a7c15)) % below : 0;
}

bool chance_of(struct world *w, uint64_t of_10000)
{
    return of_10000 > 0 && chance(w, 10000) < of_10000;
}

void world_trace(struct world *w, uint32_t node, const char *format, ...)
{
    if (w->s.trace == NULL)
        return;
    va_list args;
    (void)fprintf(w->s.trace, "%llu ", (unsigned long long)w->now);
    if (node == NOBODY)
        (void)fprintf(w->s.trace, "- ");
    else
        (void)fprintf(w->s.trace, "n%u ", node);
    va_start(args, format);
    (void)vfprintf(w->s.trace, format, args);
    va_end(args);
    (void)fputc('\n', w->s.trace);
}

/* ---- events: a binary heap by time, then by order */

static bool before(const struct event *a, const struct event *b)
{
    return a->at != b->at ? a->at < b->at : a->order < b->order;
}

void later(struct world *w, uint64_t ms, uint8_t type, uint32_t node, uint32_t peer, struct msg *p, uint64_t a)
{
    if (w->heap_count == w->heap_cap) {
        w->heap_cap = w->heap_cap == 0 ? 1024 : w->heap_cap * 2;
        w->heap = realloc(w->heap, w->heap_cap * sizeof(*w->heap));
        assert(w->heap != NULL);
    }
    struct event e = {w->now + ms, w->order++, a, p, node, node != NOBODY ? w->nodes[node].life : 0, peer, type};
    size_t i = w->heap_count++;
    for (; i > 0 && before(&e, &w->heap[(i - 1) / 2]); i = (i - 1) / 2)
        w->heap[i] = w->heap[(i - 1) / 2];
    w->heap[i] = e;
}

static struct event take(struct world *w)
{
    struct event first = w->heap[0], e = w->heap[--w->heap_count];
    size_t i = 0;
    for (size_t child; (child = 2 * i + 1) < w->heap_count; i = child) {
        if (child + 1 < w->heap_count && before(&w->heap[child + 1], &w->heap[child]))
            child++;
        if (!before(&w->heap[child], &e))
            break;
        w->heap[i] = w->heap[child];
    }
    w->heap[i] = e;
    return first;
}

/* ---- links */

struct msg *msg_copy(const struct msg *m)
{
    struct msg *c = malloc(sizeof(*c));
    assert(c != NULL);
    *c = *m;
    if (m->item_count > 0) {
        c->items = malloc(m->item_count * sizeof(*c->items));
        assert(c->items != NULL);
        memcpy(c->items, m->items, m->item_count * sizeof(*c->items));
    }
    return c;
}

void msg_free(struct msg *m)
{
    if (m != NULL && m->item_count > 0)
        free(m->items);
    free(m);
}

bool is_cut(const struct world *w, uint32_t from, uint32_t to)
{
    for (size_t i = 0; i < w->cut_count; i++)
        if (from != to && set_has(&w->cuts[i].from, from) && set_has(&w->cuts[i].to, to))
            return true;
    return false;
}

static uint64_t bytes_of(const struct msg *m)
{
    uint64_t items = 0;
    for (size_t i = 0; i < m->item_count; i++)
        items += ITEM_BYTES + (m->items[i].tag != 0 ? NOTE_BYTES : 0);
    uint64_t notes = m->type == MSG_FORK ? 2 * NOTE_BYTES : m->is_segment || m->type == MSG_PROBE ? NOTE_BYTES : 0;
    return ENVELOPE_BYTES + items + notes + (m->is_segment ? (m->end - m->begin) * ENTRY_BYTES : 0) +
           (m->cosigned ? 72 : 0);
}

static uint64_t link_ms(struct world *w)
{
    uint64_t ms = w->s.delay_min_ms + chance(w, w->s.delay_max_ms - w->s.delay_min_ms + 1);
    for (uint64_t again = RESEND_MS; chance_of(w, w->s.resent) && again < 64 * RESEND_MS; again *= 2)
        ms += again;
    return ms;
}

/* What waits its turn on the slow line. */
static uint64_t slow_ms(struct world *w, const struct msg *m)
{
    uint32_t last = w->s.nodes - 1;
    if (w->s.slow_bytes_s == 0 || (m->from != last && m->to != last))
        return 0;
    w->slow_free = (w->slow_free > w->now ? w->slow_free : w->now) + bytes_of(m) * 1000 / w->s.slow_bytes_s;
    return w->slow_free - w->now;
}

/* Into a cut link: TCP tries a few times more, until the caller gives the connection up. m is given away. */
static void resend(struct world *w, struct msg *m, uint64_t tries)
{
    if (!is_cut(w, m->from, m->to))
        later(w, link_ms(w) + slow_ms(w, m), EV_MSG, NOBODY, NOBODY, m, 0);
    else if (tries < RESENDS && m->type != MSG_HELLO)
        later(w, (uint64_t)RESEND_MS << tries, EV_RESEND, NOBODY, NOBODY, m, tries + 1);
    else
        msg_free(m);
}

/* The message is copied. */
void send(struct world *w, const struct msg *m, bool to_lose)
{
    w->messages++;
    w->bytes += bytes_of(m);
    if (to_lose || chance_of(w, w->s.loss))
        return;
    for (unsigned copies = 1 + chance_of(w, w->s.duplicates); copies > 0; copies--)
        resend(w, msg_copy(m), 0);
}

void reply(struct world *w, const struct msg *request, struct msg *answer)
{
    answer->type = request->type;
    answer->owner = request->owner;
    answer->is_reply = true;
    answer->from = request->to;
    answer->to = request->from;
    answer->caller_life = request->caller_life;
    answer->call = request->call;
    if (request->type != MSG_FRONTIER && request->type != MSG_HELLO)
        answer->author = request->author;
    send(w, answer, false);
}

void world_cut(struct world *w, const struct set *from, const struct set *to)
{
    w->cuts = realloc(w->cuts, (w->cut_count + 1) * sizeof(*w->cuts));
    assert(w->cuts != NULL);
    w->cuts[w->cut_count++] = (struct cut){*from, *to};
    for (uint32_t i = 0; i < w->s.nodes; i += 64)
        world_trace(w, NOBODY, "cut %llx %llx nodes from %u on", (unsigned long long)from->word[i / 64],
                    (unsigned long long)to->word[i / 64], i);
}

void world_heal(struct world *w)
{
    w->cut_count = 0;
    world_trace(w, NOBODY, "heal");
}

/* ---- running */

static void deliver(struct world *w, struct msg *m)
{
    struct node *n = &w->nodes[m->to];
    if (!n->up || (m->is_reply && m->caller_life != n->life)) {
        msg_free(m);
        return;
    }
    if (n->kind == HONEST) {
        owner_message(w, n, m);
        return;
    }
    actor_message(w, n, m);
    msg_free(m);
}

static void tick(struct world *w)
{
    for (uint32_t i = 0; i < w->s.nodes; i++)
        if (w->nodes[i].up && w->nodes[i].g != NULL) {
            gossip_tick(w->nodes[i].g, w->now + w->nodes[i].clock_ms);
            owner_act(w, &w->nodes[i]);
        }
    later(w, TICK_MS, EV_TICK, NOBODY, NOBODY, NULL, 0);
}

static void happen(struct world *w, struct event *e)
{
    w->hash = mix(w->hash ^ e->at ^ e->order << 20 ^ (uint64_t)e->type << 56 ^ e->node);
    if (e->type == EV_TICK)
        tick(w);
    else if (e->type == EV_RESEND)
        resend(w, e->p, e->a);
    else if (e->type == EV_MSG)
        deliver(w, e->p);
    else if (!w->nodes[e->node].up || w->nodes[e->node].life != e->life)
        msg_free(e->p);
    else if (e->type == EV_FORGE)
        actor_event(w, e);
    else
        owner_event(w, e);
}

void world_run(struct world *w, uint64_t ms)
{
    uint64_t end = w->now + ms;
    while (w->heap_count > 0 && w->heap[0].at <= end) {
        struct event e = take(w);
        w->now = e.at;
        happen(w, &e);
    }
    w->now = end;
}

/* ---- nodes */

void node_start(struct world *w, uint32_t id)
{
    struct node *n = &w->nodes[id];
    if (n->up)
        return;
    n->up = true;
    n->life++;
    n->up_since = w->now;
    n->clock_ms = w->s.clocks ? chance(w, 2 * HOUR_MS) : 0;
    world_trace(w, id, "start");
    if (n->kind == HONEST)
        owner_start(w, n);
    else
        actor_open(w, n);
}

void node_roster(struct world *w, uint32_t id, uint32_t roster)
{
    struct node *n = &w->nodes[id];
    struct set none = {0};
    unsigned quorum;
    n->roster = roster;
    (void)mirrors_in(w, id, &none, &quorum);
    world_trace(w, id, "roster number=%u quorum=%u", roster, quorum);
    if (n->up && n->kind == HONEST)
        owner_roster(w, n);
}

void node_crash(struct world *w, uint32_t id)
{
    struct node *n = &w->nodes[id];
    if (!n->up)
        return;
    n->up = false;
    w->crashes++;
    world_trace(w, id, "crash");
    if (w->s.sabotage == SABOTAGE_NO_SYNC && n->writes)
        n->disk.own = w->oracle.confirmed[id];
    if (n->kind == HONEST)
        owner_stop(n);
    else
        actor_close(n);
}

void node_copy(struct world *w, uint32_t id)
{
    struct node *n = &w->nodes[id];
    if (n->copy.holds == NULL)
        n->copy.holds = calloc(w->s.authors + 1, sizeof(*n->copy.holds));
    assert(n->copy.holds != NULL);
    memcpy(n->copy.holds, n->disk.holds, (w->s.authors + 1) * sizeof(*n->copy.holds));
    n->copy.own = n->disk.own;
    n->has_copy = true;
    world_trace(w, id, "copy");
}

void node_set_back(struct world *w, uint32_t id)
{
    struct node *n = &w->nodes[id];
    if (!n->has_copy)
        return;
    node_crash(w, id);
    memcpy(n->disk.holds, n->copy.holds, (w->s.authors + 1) * sizeof(*n->disk.holds));
    n->disk.own = n->copy.own;
    n->set_back = true;
    world_trace(w, id, "set_back");
}

uint32_t author_of(const struct world *w, uint32_t node)
{
    return node < w->s.authors ? node : NOBODY;
}

void world_show(struct world *w)
{
    uint32_t author = (uint32_t)chance(w, w->s.authors), id = (uint32_t)chance(w, w->s.nodes);
    struct node *n = &w->nodes[id];
    const struct log_tree *t = &w->logs[author];
    struct head h = {.branch = (uint32_t)chance(w, t->count)};
    h.size = t->branches[h.branch].tip;
    bool is_signed =
        w->nodes[author].kind == FORKER || (h.branch == 0 && h.size < t->signed_cap && t->signed_ms[h.size] != 0);
    if (!n->up || n->g == NULL || id == author || h.size == 0 || !is_signed)
        return;
    struct tree_head head = to_core(w, author, h);
    uint32_t number = gossip_number(n->g, bytes_str(w->members[author].name));
    gossip_shown(n->g, number, &head, w->now + n->clock_ms);
    owner_act(w, n);
}

static void make_names(struct world *w)
{
    struct gossip_settings s = {.name = "n0"};
    w->members = calloc(w->s.nodes, sizeof(*w->members));
    assert(w->members != NULL);
    for (uint32_t i = 0; i < w->s.nodes; i++) {
        char *name = malloc(12);
        assert(name != NULL);
        (void)snprintf(name, 12, "n%u", i);
        w->members[i] = (struct gossip_member){name, name, true, true};
    }
    int rc = gossip_new(&s, &w->names);
    assert(rc == 0);
    rc = gossip_roster(w->names, w->members, w->s.nodes, 0);
    assert(rc == 0);
}

static void first_roster(struct world *w)
{
    struct set in = {0};
    uint32_t list[COSIGN_MIRRORS_MAX];
    for (uint32_t i = 0; i < w->s.nodes - w->s.newcomers; i++)
        set_add(&in, i);
    (void)world_roster(w, &in, NOBODY);
    unsigned count = (unsigned)mirrors_of(w, 0, list);
    w->f = (count - 1) / 3;
    world_trace(w, NOBODY, "world nodes=%u mirrors=%u quorum=%u", w->s.nodes, count, mirrors_quorum(count));
}

void world_open(struct world *w, const struct settings *s)
{
    *w = (struct world){.s = *s, .chance = s->seed * UINT64_C(0x2545f4914f6cdd1d) + 1};
    w->nodes = calloc(s->nodes, sizeof(*w->nodes));
    w->logs = calloc(s->authors, sizeof(*w->logs));
    w->lag.count = calloc(LAG_MAX_MS + 1, sizeof(uint64_t));
    w->confirm.count = calloc(LAG_MAX_MS + 1, sizeof(uint64_t));
    assert(w->nodes != NULL && w->logs != NULL && w->lag.count != NULL && w->confirm.count != NULL);
    make_names(w);
    for (uint32_t i = 0; i < s->authors; i++) {
        w->logs[i].node = i;
        (void)tree_branch(&w->logs[i], 0, 0);
        w->logs[i].signed_cap = 64;
        w->logs[i].signed_ms = calloc(w->logs[i].signed_cap, sizeof(uint64_t));
    }
    oracle_open(w);
    first_roster(w);
    for (uint32_t i = 0; i < s->nodes; i++) {
        struct node *n = &w->nodes[i];
        n->id = i;
        n->kind = i < s->forkers ? FORKER : i >= s->nodes - s->liars ? LIAR : HONEST;
        n->writes = i < s->authors;
        n->disk.holds = calloc(s->authors + 1, sizeof(*n->disk.holds));
        assert(n->disk.holds != NULL);
        if (n->kind != HONEST)
            world_trace(w, i, n->kind == LIAR ? "liar" : "forker");
    }
    later(w, TICK_MS, EV_TICK, NOBODY, NOBODY, NULL, 0);
}

void world_close(struct world *w)
{
    world_trace(w, NOBODY, "end events=%llx messages=%llu", (unsigned long long)w->hash,
                (unsigned long long)w->messages);
    for (uint32_t i = 0; i < w->s.nodes; i++) {
        struct node *n = &w->nodes[i];
        if (n->up && n->kind == HONEST)
            owner_stop(n);
        else if (n->up)
            actor_close(n);
        free(n->disk.holds);
        free(n->copy.holds);
    }
    while (w->heap_count > 0)
        msg_free(take(w).p);
    rosters_free(w);
    gossip_free(w->names);
    for (uint32_t i = 0; i < w->s.nodes; i++)
        free((void *)(uintptr_t)w->members[i].name);
    for (uint32_t i = 0; i < w->s.authors; i++)
        tree_free(&w->logs[i]);
    oracle_close(w);
    free(w->members);
    free(w->nodes);
    free(w->logs);
    free(w->cuts);
    free(w->heap);
    free(w->lag.count);
    free(w->confirm.count);
}
