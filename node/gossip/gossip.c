/* gossip: events in: each finds its author or peer and hands over to the file whose matter it is. */
#include "node/gossip/inside.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"

int gossip_new(const struct gossip_settings *s, struct gossip **ret)
{
    struct gossip *g = calloc(1, sizeof(*g));
    if (g == NULL)
        return ERR_NOMEM;
    g->s = *s;
    g->wake_at = g->late_at = NEVER;
    g->recover_at = NEVER;
    g->round_ms = GOSSIP_ROUND_MS;
    g->late_ms = g->overdue_ms = GOSSIP_LATE_MS;
    int rc = 0;
    if (s->like != NULL)
        g->registry = registry_ref(s->like->registry);
    else
        rc = registry_new(&g->registry);
    if (rc == 0)
        rc = registry_put(g->registry, bytes_str(s->name), &g->me);
    if (rc != 0) {
        gossip_free(g);
        return rc;
    }
    g->s.like = NULL;
    g->s.name = registry_name(g->registry, g->me);
    *ret = g;
    return 0;
}

void gossip_free(struct gossip *g)
{
    if (g == NULL)
        return;
    for (uint32_t i = 0; i < g->author_count; i++) {
        free(g->authors[i]->edges);
        free(g->authors[i]->doubts);
        free(g->authors[i]);
    }
    free(g->authors);
    for (unsigned i = 0; i < SLOTS_MAX; i++)
        free(g->peers[i]);
    rounds_free(g);
    free(g->arrivals);
    gossip_batch_done(&g->batch);
    sheet_unref(g->sheet);
    registry_unref(g->registry);
    free(g);
}

/* ---- who gets what first */

/* Forks before everything, then the questions at start, the own log, frontiers. */
static void peer_serve(struct gossip *g, struct peer *p)
{
    if (g->stage == STAGE_IDLE || p->flags == 0)
        return;
    fork_send(g, p);
    boot_ask(g, p);
    push_peer(g, p);
    for (uint32_t i = 0; i < g->author_count; i++) {
        struct edge *e = edge_find(g->authors[i], p);
        if (e != NULL && e->retry_at > g->now)
            edge_later(g, p, e, e->retry_at - g->now); /* not forgotten */
    }
    frontier_send(g, p);
}

static void serve_due(struct gossip *g, struct peer *p)
{
    bool is_neighbour = (p->flags & PEER_NEIGHBOUR) != 0;
    if (g->now >= p->wake_at || (is_neighbour && (g->now >= p->full_at || g->now >= p->changes_at))) {
        p->wake_at = NEVER;
        peer_serve(g, p);
    }
    wake_at(g, p->wake_at);
    if (!is_neighbour || p->telling || p->call_count >= GOSSIP_CALLS_PER_PEER)
        return; /* the answer goes on */
    uint64_t due = p->full_at < p->changes_at ? p->full_at : p->changes_at;
    wake_at(g, due > p->retry_at ? due : p->retry_at);
}

static void peers_serve(struct gossip *g)
{
    for (unsigned i = 0; i < SLOTS_MAX; i++)
        if (g->peers[i] != NULL && g->peers[i]->flags != 0)
            serve_due(g, g->peers[i]);
}

/* Enough answers, and nothing in doubt: the own log begins. */
static void start_check(struct gossip *g)
{
    if (!boot_check(g))
        return;
    round_check(g);
    peers_serve(g);
}

/* ---- time */

static void enter(struct gossip *g, uint64_t now_ms)
{
    g->now = max_u64(g->now, now_ms);
}

static uint64_t due_ms(const struct gossip *g)
{
    return g->stage == STAGE_IDLE ? NEVER : g->wake_at < g->late_at ? g->wake_at : g->late_at;
}

void gossip_tick(struct gossip *g, uint64_t now_ms)
{
    enter(g, now_ms);
    if (g->now < due_ms(g))
        return;
    g->wake_at = NEVER;
    boot_tick(g);
    round_check(g);
    peers_serve(g);
    for (uint32_t i = 0; i < g->author_count; i++) {
        struct author *a = g->authors[i];
        doubts_check(g, a);
        if (g->now >= a->pull_at)
            pull_try(g, a);
        wake_at(g, a->pull_at);
    }
}

/* ---- the roster */

int gossip_roster(struct gossip *g, const struct gossip_member *members, size_t count, uint64_t now_ms)
{
    enter(g, now_ms);
    struct sheet *sheet, *former = g->sheet;
    TRY(sheet_make(g->registry, members, count, &sheet));
    if (sheet == former) {
        sheet_unref(sheet);
        return 0;
    }
    g->sheet = sheet;
    int rc = peers_choose(g);
    if (rc != 0) { /* as if it had never come: it may come again */
        g->sheet = former;
        sheet_unref(sheet);
        return rc;
    }
    round_roster(g, former);
    sheet_unref(former);
    if (g->stage == STAGE_IDLE)
        return 0;
    start_check(g);
    round_check(g);
    peers_serve(g);
    return 0;
}

/* ---- start, and the own log */

void gossip_restore(struct gossip *g, uint32_t author, const struct tree_head *held, const struct tree_head *cosigned,
                    bool forked)
{
    struct author *a = author < registry_count(g->registry) ? author_get(g, author) : NULL;
    if (a == NULL)
        return;
    if (held != NULL)
        a->held = a->newest = a->recent[0] = *held;
    if (cosigned != NULL)
        a->cosigned = *cosigned;
    a->previous = a->held.size;
    a->recent_at = 1;
    a->frozen = a->forked = forked;
    g->halted = g->halted || (author == ME && forked);
}

void gossip_forget(struct gossip *g, uint32_t author)
{
    struct author *a = author != ME ? author_find(g, author) : NULL;
    if (a == NULL)
        return;
    a->held = a->newest = a->cosigned = a->floor = (struct tree_head){.size = 0};
    a->previous = 0;
    memset(a->recent, 0, sizeof(a->recent));
}

void gossip_damaged(struct gossip *g, uint32_t author)
{
    struct author *a = author != ME && author < registry_count(g->registry) ? author_get(g, author) : NULL;
    if (a != NULL)
        author_freeze(a);
}

void gossip_start(struct gossip *g, uint64_t now_ms)
{
    enter(g, now_ms);
    if (g->stage != STAGE_IDLE)
        return;
    g->stage = STAGE_ASKING;
    g->batch_phase_ms = 2 * jittered(g, GOSSIP_BATCH_MS);
    if (g->halted)
        ACT(g, .type = GOSSIP_HALT, .author = ME);
    start_check(g);
    peers_serve(g);
}

void gossip_own(struct gossip *g, const struct tree_head *head, uint64_t now_ms)
{
    enter(g, now_ms);
    struct author *me = author_get(g, ME);
    if (me == NULL)
        return;
    author_grew(g, me, head, head->size);
    start_check(g);
    round_check(g);
}

void gossip_use_majority(struct gossip *g, bool is_used, uint64_t now_ms)
{
    enter(g, now_ms);
    if (g->uses_majority == is_used)
        return;
    g->uses_majority = is_used;
    start_check(g);
    round_check(g);
}

void gossip_hurry(struct gossip *g, uint64_t now_ms)
{
    enter(g, now_ms);
    round_wake(g, NEVER);
}

void gossip_connected(struct gossip *g, uint32_t node, uint64_t now_ms)
{
    enter(g, now_ms);
    struct peer *p = peer_find(g, node);
    if (p == NULL)
        return;
    p->connected = true;
    p->rests_until = p->spare_until = p->retry_at = p->retry_ms = 0;
    p->full_at = g->now;
    peer_forget(g, p);
    for (uint32_t i = 0; i < g->author_count; i++) {
        struct edge *e = edge_find(g->authors[i], p);
        if (e == NULL)
            continue;
        e->retry_at = e->retry_ms = 0;
        e->flags &= (uint8_t)~EDGE_FORK; /* its disk may have been set back since */
    }
    if (g->stage != STAGE_IDLE)
        peer_serve(g, p);
}

void gossip_shown(struct gossip *g, uint32_t author, const struct tree_head *head, uint64_t now_ms)
{
    enter(g, now_ms);
    struct author *a = (roles_of(g, author) & ROLE_AUTHOR) != 0 || author == ME ? author_get(g, author) : NULL;
    if (a == NULL || a->frozen)
        return;
    struct peer *p = peer_find(g, author);
    struct edge *e = p != NULL && (p->flags & PEER_NEIGHBOUR) != 0 ? edge_get(a, p) : NULL;
    if (e != NULL && head->size > e->claimed && head->size > a->held.size) {
        e->claimed = head->size; /* the author has what it signed */
        pull_unless_pushed(g, a);
    }
    doubt_add(g, a, GOSSIP_NONE, head);
}

/* ---- requests */

void gossip_on_segment(struct gossip *g, uint32_t peer, uint64_t request, uint32_t author, uint64_t from, uint64_t to,
                       const struct tree_head *head, bool is_spare, uint64_t now_ms)
{
    enter(g, now_ms);
    arrival_pushed(g, &(const struct arrival){.request = request,
                                              .has_request = true,
                                              .is_spare = is_spare,
                                              .author = author,
                                              .peer = peer,
                                              .from = from,
                                              .to = to,
                                              .head = *head});
}

void gossip_on_get(struct gossip *g, uint32_t peer, uint64_t request, uint32_t author, uint64_t from, uint64_t now_ms)
{
    enter(g, now_ms);
    struct author *a = author_find(g, author);
    bool is_held = a != NULL && (a->held.size > from || author == peer); /* the asker's own: the store knows */
    if (!is_held || a->frozen) {
        enum gossip_result why = a == NULL ? GOSSIP_UNKNOWN : a->frozen ? GOSSIP_FROZEN : GOSSIP_KNOWN;
        ACT(g, .type = GOSSIP_ANSWER, .request = request, .peer = peer, .author = author, .result = why,
            .size = a != NULL ? a->held.size : 0);
        return;
    }
    ACT(g, .type = GOSSIP_ANSWER_GET, .request = request, .peer = peer, .author = author, .from = from);
}

void gossip_on_frontier(struct gossip *g, uint32_t peer, uint64_t request, const struct gossip_item *items,
                        size_t count, uint32_t after, bool with_notes, uint64_t now_ms)
{
    enter(g, now_ms);
    frontier_request(g, peer, request, items, count, after, with_notes);
    struct peer *p = peer_find(g, peer);
    if (p != NULL)
        peer_serve(g, p);
}

/* ---- answers */

static void without_answer(struct gossip *g, struct peer *p, const struct gossip_call *c)
{
    if (c->type == CALL_BOOT)
        p->boot_asked = false;
    else if (c->type == CALL_FRONTIER)
        frontier_failed(g, p);
    else if (c->type == CALL_GET)
        pull_failed(g, p, c);
    else
        push_failed(g, p, c);
}

static void call_failed(struct gossip *g, struct peer *p, const struct gossip_call *c)
{
    peer_failed(g, p);
    without_answer(g, p, c);
}

/* A frontier, later. At the start there is nothing else to ask; afterwards nothing else waits for it. */
static void is_busy(struct gossip *g, struct peer *p, const struct gossip_call *c, uint64_t retry_after_ms)
{
    uint64_t ms = retry_after_ms < GOSSIP_RETRY_MAX_MS ? retry_after_ms : GOSSIP_RETRY_MAX_MS;
    uint64_t *at = c->type == CALL_BOOT ? &p->retry_at : p->full ? &p->full_at : &p->changes_at;
    peer_answered(g, p);
    without_answer(g, p, c);
    *at = g->now + ms + 1;
    peer_later(g, p, *at);
}

void gossip_answered(struct gossip *g, uint64_t number, enum gossip_result result, uint64_t size, bool cosigned,
                     uint64_t retry_after_ms, uint64_t now_ms)
{
    enter(g, now_ms);
    struct peer *p;
    struct gossip_call c;
    if (!call_end(g, number, &p, &c))
        return;
    if (c.type == CALL_FRONTIER || c.type == CALL_BOOT) { /* nothing else is an answer to that */
        if (result == GOSSIP_BUSY)
            is_busy(g, p, &c, retry_after_ms);
        else
            call_failed(g, p, &c);
        return;
    }
    peer_answered(g, p);
    if (c.type == CALL_GET)
        pull_answered(g, p, &c, result, size, retry_after_ms);
    else
        push_answered(g, p, &c, result, size, cosigned, retry_after_ms);
    peer_serve(g, p);
}

void gossip_got(struct gossip *g, uint64_t number, uint64_t from, uint64_t to, const struct tree_head *head,
                uint64_t now_ms)
{
    enter(g, now_ms);
    struct peer *p;
    struct gossip_call c;
    if (!call_end(g, number, &p, &c))
        return;
    peer_answered(g, p);
    if (c.type == CALL_GET)
        arrival_pulled(g, p, &c, from, to, head);
    peer_serve(g, p);
}

void gossip_frontier(struct gossip *g, uint64_t number, const struct gossip_item *items, size_t count, bool verified,
                     uint32_t next, uint64_t now_ms)
{
    enter(g, now_ms);
    struct peer *p;
    struct gossip_call c;
    if (!call_end(g, number, &p, &c))
        return;
    if (c.type == CALL_BOOT && !verified) {
        call_failed(g, p, &c);
        return;
    }
    peer_answered(g, p);
    if (c.type == CALL_FRONTIER)
        frontier_answered(g, p, items, count, next);
    if (c.type == CALL_BOOT && boot_answer(g, p, items, count, next))
        start_check(g);
    peer_serve(g, p);
}

void gossip_failed(struct gossip *g, uint64_t number, uint64_t now_ms)
{
    enter(g, now_ms);
    struct peer *p;
    struct gossip_call c;
    if (call_end(g, number, &p, &c))
        call_failed(g, p, &c);
}

/* ---- jobs */

void gossip_stored(struct gossip *g, uint64_t job, enum gossip_result result, uint64_t held,
                   const struct tree_head *head, uint64_t now_ms)
{
    enter(g, now_ms);
    arrival_stored(g, job, result, held, head);
}

void gossip_cosigned(struct gossip *g, uint64_t job, bool ok, uint64_t now_ms)
{
    enter(g, now_ms);
    arrival_cosigned(g, job, ok);
}

void gossip_fork(struct gossip *g, uint32_t author, uint64_t now_ms)
{
    enter(g, now_ms);
    struct author *a = author < registry_count(g->registry) ? author_get(g, author) : NULL;
    if (a != NULL && fork_found(g, a))
        start_check(g);
}

void gossip_searched(struct gossip *g, uint32_t author, uint64_t now_ms)
{
    enter(g, now_ms);
    struct author *a = author_find(g, author);
    if (a == NULL || !a->searching)
        return;
    search_over(g, a);
    if (author == ME)
        start_check(g);
}

/* ---- what it knows */

void gossip_author(const struct gossip *g, uint32_t author, struct gossip_author *ret)
{
    *ret = (struct gossip_author){.active = (roles_of(g, author) & ROLE_AUTHOR) != 0};
    if (author >= registry_count(g->registry))
        return;
    ret->mirror = is_mirror_of(g, author);
    const struct author *a = author_find(g, author);
    if (a == NULL)
        return;
    ret->held = a->whole ? a->held : a->recent[(a->recent_at + RECENT_MAX - 1) % RECENT_MAX];
    ret->cosigned = a->cosigned;
    ret->frozen = a->frozen;
    ret->claimed = a->newest.size;
    for (unsigned i = 0; i < a->edge_count; i++)
        ret->claimed = max_u64(ret->claimed, a->edges[i].claimed);
}

void gossip_peer(const struct gossip *g, uint32_t peer, struct gossip_peer *ret)
{
    *ret = (struct gossip_peer){0};
    const struct peer *p = peer_find(g, peer);
    if (p == NULL)
        return;
    const struct author *me = author_find(g, ME);
    const struct edge *e = me != NULL ? edge_find(me, p) : NULL;
    *ret = (struct gossip_peer){.connected = p->connected, .acked = e != NULL ? e->acked : 0, .seen_ms = p->seen_ms};
}

uint64_t gossip_due_ms(const struct gossip *g)
{
    return g->batch.count > 0 ? g->now : due_ms(g);
}

const struct tree_head *gossip_round(const struct gossip *g)
{
    return g->round_count > 0 ? &g->rounds[g->round_count - 1].head : NULL;
}

bool gossip_awaits_quorum(const struct gossip *g)
{
    const struct round *r = g->round_count > 0 ? &g->rounds[g->round_count - 1] : NULL;
    uint32_t mirrors[COSIGN_MIRRORS_MAX];
    return r != NULL && !round_is_settled(g, r) && !g->halted && g->now < r->began_ms + g->late_ms &&
           gossip_mirrors(g, ME, mirrors) > 0;
}

const struct tree_head *gossip_confirmed(const struct gossip *g)
{
    return &g->confirmed;
}
