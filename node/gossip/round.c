/* round: the own log's rounds, and the segments that take them to its mirrors. */
#include "node/gossip/inside.h"

/* ---- rests
 *
 * Only a mirror whose cosignature came after the quorum rests. So those who made the last quorum never do, and they are
 * the quickest without anybody keeping times. One that is dead or behind does not rest either; it backs off. */

static uint64_t rest_ms(const struct gossip *g, uint64_t took_ms)
{
    if (sheet_is_overlay(g->sheet))
        return GOSSIP_BATCH_MS;
    return took_ms < GOSSIP_REST_MS - GOSSIP_REST_MIN_MS ? GOSSIP_REST_MS - took_ms : GOSSIP_REST_MIN_MS;
}

void round_wake(struct gossip *g, uint64_t by_ms)
{
    for (unsigned i = 0; i < SLOTS_MAX; i++) {
        struct peer *p = g->peers[i];
        if (p == NULL)
            continue;
        if (p->rests_until <= by_ms)
            p->rests_until = 0;
        push_peer(g, p);
    }
}

/* Before a round begins. Where the quorum is quick there is no place to win back, and a mirror that began with the
 * others would only take the author's time, and where machines are shared that of the walk. So even one whose rest is
 * over follows them. That is asked of it once: `last` is the round before, and who lacks that is waiting already. */
static void hold_back(struct gossip *g, const struct round *last)
{
    const struct author *me = author_find(g, ME);
    for (unsigned i = 0; i < SLOTS_MAX; i++) {
        struct peer *p = g->peers[i];
        const struct edge *e = p != NULL && p->rests_until != 0 ? edge_find(me, p) : NULL;
        if (e != NULL && e->acked >= last->head.size && p->rests_until < g->now + GOSSIP_FOLLOW_MS)
            p->rests_until = g->now + GOSSIP_FOLLOW_MS;
    }
}

/* ---- spare mirrors */

/* The mirrors whose time as a spare would be over at by_ms are asked to cosign with their next segment. */
static void end_spares(struct gossip *g, uint64_t by_ms)
{
    for (unsigned i = 0; i < SLOTS_MAX; i++)
        if (g->peers[i] != NULL && g->peers[i]->spare_until <= by_ms)
            g->peers[i]->spare_until = 0;
}

/* Counts the mirrors that have cosigned the round, and those that are up to date and did not fail their last call. */
static bool can_reach_quorum(const struct gossip *g, const struct round *r, enum audit_level level, bool with_spares)
{
    const struct author *me = author_find(g, ME);
    size_t mirror_count = 0;
    unsigned able_count = 0;
    for (unsigned i = 0; i < SLOTS_MAX; i++) {
        const struct peer *p = g->peers[i];
        if (p == NULL || (p->flags & PEER_MIRROR) == 0)
            continue;
        const struct edge *e = edge_find(me, p);
        bool works = p->connected && !p->is_behind && (e == NULL || e->retry_ms == 0);
        bool is_asked = with_spares || g->now >= p->spare_until;
        mirror_count++;
        able_count += (r->signed_by >> p->slot & 1) != 0 || (works && is_asked);
    }
    return mirror_count > 0 && able_count >= committee_quorum_for(level, mirror_count);
}

bool gossip_expects_quorum(const struct gossip *g, enum audit_level level)
{
    const struct round *r = g->round_count > 0 ? &g->rounds[g->round_count - 1] : NULL;
    if (r == NULL || r->confirmed || g->halted)
        return false;
    bool awaits_majority = level == AUDIT_MAJORITY && g->uses_majority && !r->has_majority;
    return can_reach_quorum(g, r, awaits_majority ? AUDIT_MAJORITY : AUDIT_CONFIRMED, true);
}

bool round_is_settled(const struct gossip *g, const struct round *r)
{
    return r->confirmed || (r->has_majority && !can_reach_quorum(g, r, AUDIT_CONFIRMED, true));
}

/* ---- rounds */

static void round_free(struct round *r)
{
    for (unsigned i = 0; i < r->former_count; i++)
        sheet_unref(r->former[i]);
    *r = (struct round){0};
}

void rounds_free(struct gossip *g)
{
    for (unsigned i = 0; i < g->round_count; i++)
        round_free(&g->rounds[i]);
    g->round_count = 0;
}

/* The oldest `count` leave. */
static void rounds_drop(struct gossip *g, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        round_free(&g->rounds[i]);
    for (unsigned i = count; i < g->round_count; i++)
        g->rounds[i - count] = g->rounds[i];
    g->round_count -= count;
}

static struct round *newest(struct gossip *g)
{
    return g->round_count > 0 ? &g->rounds[g->round_count - 1] : NULL;
}

static void round_begin(struct gossip *g, const struct tree_head *head)
{
    const struct round *last = newest(g);
    bool is_quick = last != NULL && last->confirmed && g->late_ms <= GOSSIP_LATE_MS + GOSSIP_QUICK_MS;
    if (is_quick)
        hold_back(g, last);
    if (g->round_count == ROUNDS_MAX)
        rounds_drop(g, 1);
    g->rounds[g->round_count++] = (struct round){.head = *head, .began_ms = g->now};
    /* who begins with the others can win its place back */
    end_spares(g, g->now + GOSSIP_SPARE_MS / 4);
    if (!can_reach_quorum(g, newest(g), AUDIT_CONFIRMED, false))
        end_spares(g, NEVER);
    round_wake(g, is_quick ? g->now : g->now + rest_ms(g, NEVER) / 4);
    g->late_at = g->now + g->late_ms;
}

static bool has_quorum(const struct gossip *g, const struct sheet *s, uint64_t signed_by, enum audit_level level)
{
    struct gossip_committee c;
    unsigned count = 0;
    sheet_committee(s, g->registry, g->me, &c);
    for (size_t i = 0; i < c.count; i++) {
        const struct peer *p = peer_find(g, to_node(g, c.node[i]));
        count += p != NULL && (signed_by >> p->slot & 1) != 0;
    }
    unsigned needed = committee_quorum_for(level, c.count);
    return needed > 0 && count >= needed;
}

static bool is_cosigned(const struct gossip *g, const struct round *r, enum audit_level level)
{
    for (unsigned i = 0; i < r->former_count; i++)
        if (!has_quorum(g, r->former[i], r->signed_by, level))
            return false;
    return has_quorum(g, g->sheet, r->signed_by, level);
}

static void confirm(struct gossip *g, unsigned at)
{
    struct round *r = &g->rounds[at];
    uint64_t took = g->now - r->began_ms, twice = 2 * took;
    r->confirmed = true;
    g->round_ms = twice < GOSSIP_ROUND_MS ? GOSSIP_ROUND_MS : twice < ROUND_LONGEST_MS ? twice : ROUND_LONGEST_MS;
    g->late_ms = GOSSIP_LATE_MS + (took < GOSSIP_ROUND_MS ? took : GOSSIP_ROUND_MS);
    g->overdue_ms = GOSSIP_LATE_MS + (twice < ROUND_LONGEST_MS ? twice : ROUND_LONGEST_MS);
    for (unsigned i = 0; i < r->former_count; i++)
        sheet_unref(r->former[i]);
    r->former_count = 0;
    struct tree_head head = r->head;
    rounds_drop(g, at);
    if (head.size < g->confirmed.size)
        return;
    g->confirmed = head;
    ACT(g, .type = GOSSIP_CONFIRMED, .author = ME, .head = head);
}

/* Reports the newest head that a majority has cosigned, unless that or a later one has been reported already. */
static void find_majority(struct gossip *g)
{
    for (unsigned i = g->round_count; i-- > 0;) {
        struct round *r = &g->rounds[i];
        if (r->confirmed || r->has_majority)
            return;
        if (is_cosigned(g, r, AUDIT_MAJORITY)) {
            r->has_majority = true;
            ACT(g, .type = GOSSIP_MAJORITY, .author = ME, .head = r->head);
            return;
        }
    }
}

/* A round that takes too long is sent to the resting mirrors first, and later asks the spare ones to cosign. */
static void widen_round(struct gossip *g, const struct round *r)
{
    uint64_t late_at = r->began_ms + g->late_ms, overdue_at = r->began_ms + g->overdue_ms;
    if (g->now < late_at) {
        g->late_at = late_at;
        return;
    }
    if (g->now < overdue_at)
        g->late_at = overdue_at;
    else
        end_spares(g, NEVER);
    round_wake(g, NEVER);
}

/* Rounds grow where quorums are slow: with a fixed 100 ms, mirrors 150 ms away would sign
 * different heads for ever. A round that failed is followed by one twice as long, and late
 * cosignatures of the last ROUNDS_MAX still count. */
void round_check(struct gossip *g)
{
    g->late_at = NEVER;
    if (g->stage != STAGE_READY || g->halted)
        return;
    for (unsigned i = g->round_count; i-- > 0;)
        if (!g->rounds[i].confirmed && is_cosigned(g, &g->rounds[i], AUDIT_CONFIRMED)) {
            confirm(g, i);
            break;
        }
    if (g->uses_majority)
        find_majority(g);
    const struct author *me = author_find(g, ME);
    const struct round *r = newest(g);
    if (r != NULL && !r->confirmed)
        widen_round(g, r);
    if (me == NULL || me->held.size == 0 || (r != NULL && me->held.size <= r->head.size))
        return;
    bool is_open = r != NULL && !round_is_settled(g, r);
    if (is_open && g->now < r->began_ms + g->round_ms) {
        wake_at(g, r->began_ms + g->round_ms);
        return;
    }
    if (is_open) /* give the mirrors time to sign one and the same */
        g->round_ms = g->round_ms * 2 < ROUND_LONGEST_MS ? g->round_ms * 2 : ROUND_LONGEST_MS;
    round_begin(g, &me->held);
}

/* What is under way needs the mirrors of before and of now; what is confirmed is confirmed again by those of now. Where
 * there have been too many rosters for one round, that one is over: the next begins under the one in force. */
void round_roster(struct gossip *g, struct sheet *former)
{
    unsigned over = 0;
    for (unsigned i = 0; i < g->round_count; i++) {
        struct round *r = &g->rounds[i];
        r->has_majority = false;
        if (r->confirmed)
            r->confirmed = false;
        else if (former != NULL && r->former_count == FORMER_MAX)
            over = i + 1; /* and with it those before, of smaller heads */
        else if (former != NULL)
            r->former[r->former_count++] = sheet_ref(former);
    }
    rounds_drop(g, over);
    for (unsigned i = 0; i < SLOTS_MAX; i++)
        if (g->peers[i] != NULL)
            g->peers[i]->rests_until = g->peers[i]->spare_until = 0;
}

/* ---- pushes */

/* Does the mirror lack the round's head, or the round its cosignature? */
static bool lacks(const struct peer *p, const struct edge *e, const struct round *r)
{
    return e->acked < r->head.size || (e->acked == r->head.size && (r->signed_by >> p->slot & 1) == 0);
}

void push_peer(struct gossip *g, struct peer *p)
{
    const struct round *r = newest(g); /* NULL: not READY yet */
    struct author *me = author_find(g, ME);
    if (r == NULL || me == NULL || me->frozen || (p->flags & PEER_MIRROR) == 0 || !peer_can_call(g, p))
        return;
    struct edge *e = edge_get(me, p);
    if (e == NULL || (e->flags & EDGE_SENDING) != 0 || g->now < e->retry_at || !lacks(p, e, r))
        return;
    if (g->now < p->rests_until) {
        peer_later(g, p, p->rests_until);
        return;
    }
    bool is_spare = g->now < p->spare_until;
    if (is_spare && p->deferred == r->head.size && e->acked == r->head.size) {
        peer_later(g, p, p->spare_until);
        return;
    }
    struct gossip_call *c = call_begin(g, p, CALL_SEGMENT, ME);
    uint64_t from = (e->flags & EDGE_ACKED) != 0 ? e->acked : me->previous;
    c->head = r->head;
    c->is_spare = is_spare;
    c->from = from < r->head.size ? from : r->head.size;
    e->flags |= EDGE_SENDING;
    ACT(g, .type = GOSSIP_SEND_SEGMENT, .peer = p->node, .author = ME, .call = c->id, .from = c->from, .head = c->head,
        .is_spare = is_spare);
}

static void count_cosignature(struct gossip *g, struct peer *p, const struct gossip_call *c)
{
    bool is_needed = false;
    for (unsigned i = 0; i < g->round_count; i++) {
        struct round *r = &g->rounds[i];
        if (!head_equal(&r->head, &c->head))
            continue;
        r->signed_by |= UINT64_C(1) << p->slot;
        is_needed = !r->confirmed;
    }
    bool is_spare = !is_needed && c->head.size <= g->confirmed.size;
    p->rests_until = is_spare ? c->began_ms + rest_ms(g, g->now - c->began_ms) : 0;
    p->spare_until = is_spare ? g->now + GOSSIP_SPARE_MS : 0;
    round_check(g);
}

/* A spare mirror has stored the head without cosigning it. If it has become needed meanwhile, it is asked at once. */
static void defer_cosignature(struct gossip *g, struct peer *p, const struct gossip_call *c)
{
    p->deferred = c->head.size;
    if (g->now < p->spare_until)
        p->rests_until = c->began_ms + rest_ms(g, g->now - c->began_ms);
}

/* A round that has lost a mirror need not wait until it is late. */
static void miss_cosignature(struct gossip *g)
{
    const struct round *r = newest(g);
    if (r == NULL || r->confirmed)
        return;
    if (!can_reach_quorum(g, r, AUDIT_CONFIRMED, false))
        end_spares(g, NEVER);
    round_wake(g, NEVER);
    if (round_is_settled(g, r))
        round_check(g);
}

/* The peer says it holds `size`. Whoever takes segments without getting on is given time. */
static void advance(struct gossip *g, struct peer *p, const struct gossip_call *c, struct edge *e, uint64_t size,
                    bool owes_nothing)
{
    bool is_further = size > c->from || size >= c->head.size;
    const struct author *a = author_find(g, ME);
    uint64_t held = a != NULL ? a->held.size : 0;
    e->acked = size < held ? size : held;
    e->flags |= EDGE_ACKED;
    p->is_behind = size < c->head.size;
    e->strikes = is_further ? 0 : (uint8_t)(e->strikes + 1);
    bool owes = size == c->head.size && !owes_nothing && (p->flags & PEER_MIRROR) != 0;
    if (owes || e->strikes > 1) { /* one GAP is news, the second in a row is not */
        e->strikes = 1;
        edge_failed(g, p, e);
    } else {
        e->retry_ms = 0;
    }
}

static void answered_fork(struct gossip *g, struct peer *p, struct edge *e, enum gossip_result result)
{
    e->flags &= (uint8_t)~EDGE_FORKING;
    if (result == GOSSIP_STORED || result == GOSSIP_KNOWN || result == GOSSIP_FROZEN)
        e->flags |= EDGE_FORK;
    else
        edge_failed(g, p, e);
}

/* A mirror that has fetched more than the round's head cosigns nothing smaller, and is sent the
 * next round at once. That is no failure: by the end of each longer pause it would have fetched
 * more again, and a quorum that needs it would not come about. */
void push_answered(struct gossip *g, struct peer *p, const struct gossip_call *c, enum gossip_result result,
                   uint64_t size, bool cosigned, uint64_t retry_after_ms)
{
    struct author *a = author_find(g, c->author);
    struct edge *e = a != NULL ? edge_get(a, p) : NULL;
    if (e == NULL)
        return;
    if (c->type == CALL_FORK) {
        answered_fork(g, p, e, result);
        return;
    }
    e->flags &= (uint8_t)~EDGE_SENDING;
    bool is_deferred = c->is_spare && (result == GOSSIP_KNOWN || result == GOSSIP_STORED) && size == c->head.size;
    switch (result) {
    case GOSSIP_KNOWN:
    case GOSSIP_STORED:
        advance(g, p, c, e, size, cosigned || is_deferred);
        break;
    case GOSSIP_GAP:
        advance(g, p, c, e, size, false);
        break;
    case GOSSIP_BUSY:
        edge_later(g, p, e, retry_after_ms);
        break;
    case GOSSIP_FROZEN:
    case GOSSIP_UNKNOWN:
        edge_later(g, p, e, jittered(g, GOSSIP_RETRY_MAX_MS));
        break;
    case GOSSIP_BAD:
    case GOSSIP_CONFLICT: /* the peer looks for the fork: it holds both sides */
        edge_failed(g, p, e);
        break;
    }
    if (cosigned) /* last: the next round may begin, with edges that move e */
        count_cosignature(g, p, c);
    else if (is_deferred)
        defer_cosignature(g, p, c);
    else
        miss_cosignature(g);
}

void push_failed(struct gossip *g, struct peer *p, const struct gossip_call *c)
{
    struct author *a = author_find(g, c->author);
    struct edge *e = a != NULL ? edge_find(a, p) : NULL;
    if (e == NULL)
        return;
    e->flags &= (uint8_t) ~(c->type == CALL_FORK ? EDGE_FORKING : EDGE_SENDING);
    if (c->type == CALL_FORK) /* it goes before all else, but must not keep all else away */
        edge_failed(g, p, e);
    else
        miss_cosignature(g);
}
