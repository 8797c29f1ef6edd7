/* pull: who holds how much: frontiers told and heard, and GET for what is lacking here.
 *
 * A full exchange goes page by page, ours and theirs in the same calls: at a (re)connection and every
 * GOSSIP_FRONTIER_MS; it forgets first what the peer said, so a peer that lost its disk is not believed for long. In
 * between, what a peer does not know yet is told it at most every GOSSIP_CHANGES_MS.
 *
 * In an overlay this is how a log reaches those who are not its mirrors. What it costs a node is bounded by time, not
 * by entries: in GOSSIP_BATCH_MS two exchanges with each neighbour and one GET for each log that has grown. Each
 * side begins one of the two, just before its own batch: the answers then say who has most, and the GET goes there. */
#include "node/gossip/inside.h"

#include "common/base/minmax.h"

#define AHEAD_MS (2 * GRACE_MS) /* of a batch: time for the neighbours to answer */
#define CHOOSY_MS 1000u         /* of a batch's beginning: see best_source */

/* When the first of this node's batches after `ms` begins. */
static uint64_t batch_after(const struct gossip *g, uint64_t ms)
{
    return ms + GOSSIP_BATCH_MS - (ms + g->batch_phase_ms) % GOSSIP_BATCH_MS;
}

/* ---- what a peer says */

void peer_forget(struct gossip *g, struct peer *p)
{
    for (uint32_t i = 0; i < g->author_count; i++) {
        struct edge *e = edge_find(g->authors[i], p);
        if (e == NULL)
            continue;
        e->claimed = e->told = 0;
        e->flags &= (uint8_t)~EDGE_DIFFERS;
    }
}

void claim(struct gossip *g, struct peer *p, uint32_t node, const struct tree_head *head, bool is_signed)
{
    bool is_ours = node == ME && (p->flags & PEER_MIRROR) != 0;
    if (!is_author(g, node) || ((p->flags & PEER_NEIGHBOUR) == 0 && !is_ours))
        return;
    struct author *a = author_get(g, node);
    struct edge *e = a != NULL && !a->frozen ? edge_get(a, p) : NULL;
    if (e == NULL)
        return;
    e->claimed = head->size;
    e->acked = head->size < a->held.size ? head->size : a->held.size;
    e->flags |= EDGE_ACKED;
    int same = head_compare(a, head);
    e->flags = (uint8_t)(same < 0 ? e->flags | EDGE_DIFFERS : e->flags & ~EDGE_DIFFERS);
    bool is_doubt = same < 0 || (node == ME && head->size > a->held.size);
    if (is_doubt && is_signed)
        doubt_add(g, a, p->node, head);
    else if (is_doubt && g->now >= e->believed_at)
        doubt_claim(g, a, p, head);
    else if (node != ME && head->size > a->held.size)
        pull_unless_pushed(g, a);
}

/* ---- pulls: one per author at a time, and a second one when that is silent for SECOND_MS */

void pull_soon(struct gossip *g, struct author *a, uint64_t ms)
{
    a->pull_at = min_u64(a->pull_at, g->now + ms);
    wake_at(g, a->pull_at);
}

/* A mirror that rests hears of each head of a busy log from others before its author sends it. To fetch it would be a
 * second segment and commit for the same entries. */
void pull_unless_pushed(struct gossip *g, struct author *a)
{
    pull_soon(g, a, a->is_busy && a->push_by > g->now + GRACE_MS ? a->push_by - g->now : GRACE_MS);
}

/* All logs wait for the same moment, and so share a commit. A peer that brings less than it claimed earns no pause: it
 * could keep this node behind for ever, one old head at a time. */
void pull_stored(struct gossip *g, struct author *a)
{
    if (sheet_is_overlay(g->sheet) && a->whole && a->held.size >= a->wanted)
        a->batch_at = batch_after(g, g->now);
}

static bool is_asked(const struct author *a, const struct peer *p)
{
    for (unsigned i = 0; i < GOSSIP_CALLS_PER_PEER; i++)
        if (p->calls[i].type == CALL_GET && p->calls[i].author == a->node)
            return true;
    return false;
}

void pull_over(struct author *a, const struct gossip_call *c)
{
    for (unsigned i = 0; i < 2; i++)
        if (a->pulling[i] == c->id)
            a->pulling[i] = 0;
}

/* Who says that it has most, of those that may be asked now. *ret_later: somebody has more, but not now.
 *
 * A batch has more logs than a peer takes calls. To fetch the rest from peers that are behind would leave those logs
 * behind for a whole batch, so the best is waited for; but not long, as it may be slow on purpose. */
static struct peer *best_source(struct gossip *g, struct author *a, bool *ret_later)
{
    struct peer *best = NULL;
    uint64_t most = a->held.size, awaited = 0;
    *ret_later = false;
    for (unsigned i = 0; i < SLOTS_MAX; i++) {
        struct peer *p = g->peers[i];
        const struct edge *e = p != NULL && (p->flags & PEER_NEIGHBOUR) != 0 ? edge_find(a, p) : NULL;
        if (e == NULL || e->claimed <= a->held.size)
            continue;
        *ret_later = true;
        if (e->claimed <= most || g->now < e->retry_at || is_asked(a, p))
            continue;
        if (peer_can_call(g, p)) {
            most = e->claimed;
            best = p;
        } else if (p->call_count == GOSSIP_CALLS_PER_PEER && e->claimed > awaited) {
            awaited = e->claimed;
        }
    }
    return awaited > most && a->batch_at != 0 && g->now < a->batch_at + CHOOSY_MS ? NULL : best;
}

void pull_try(struct gossip *g, struct author *a)
{
    bool later, is_second = a->pulling[0] != 0 || a->pulling[1] != 0;
    a->pull_at = NEVER;
    if (g->stage == STAGE_IDLE || a->node == ME || a->frozen || a->storing != 0 || !is_author(g, a->node) ||
        (a->pulling[0] != 0 && a->pulling[1] != 0))
        return;
    if (is_second && g->now < a->second_at) {
        pull_soon(g, a, a->second_at - g->now);
        return;
    }
    struct peer *p = best_source(g, a, &later);
    if (later && g->now < a->batch_at &&
        a->doubt_count == 0) { /* a head that waits to be compared does not wait long */
        pull_soon(g, a, a->batch_at - g->now);
        return;
    }
    if (p == NULL && later)
        pull_soon(g, a, GRACE_MS);
    if (p == NULL)
        return;
    struct gossip_call *c = call_begin(g, p, CALL_GET, a->node);
    c->from = a->held.size;
    a->wanted = edge_find(a, p)->claimed;
    a->pulling[a->pulling[0] != 0] = c->id;
    a->second_at = g->now + SECOND_MS;
    if (!is_second)
        pull_soon(g, a, SECOND_MS);
    ACT(g, .type = GOSSIP_SEND_GET, .peer = p->node, .author = a->node, .call = c->id, .from = c->from);
}

void pull_answered(struct gossip *g, struct peer *p, const struct gossip_call *c, enum gossip_result result,
                   uint64_t size, uint64_t retry_after_ms)
{
    struct author *a = author_find(g, c->author);
    struct edge *e = a != NULL ? edge_get(a, p) : NULL;
    if (e == NULL)
        return;
    pull_over(a, c);
    if (result == GOSSIP_BUSY) {
        edge_later(g, p, e, retry_after_ms);
    } else { /* it does not have what it said */
        e->claimed = size < a->held.size ? size : a->held.size;
        edge_failed(g, p, e);
    }
    pull_try(g, a);
}

void pull_failed(struct gossip *g, struct peer *p, const struct gossip_call *c)
{
    struct author *a = author_find(g, c->author);
    struct edge *e = a != NULL ? edge_get(a, p) : NULL;
    if (e == NULL)
        return;
    pull_over(a, c);
    edge_failed(g, p, e);
    pull_try(g, a);
}

/* ---- frontiers told */

static bool is_told(const struct author *a, const struct edge *e)
{
    return e != NULL && (e->told >= a->held.size || e->claimed >= a->held.size ||
                         ((e->flags & EDGE_ACKED) != 0 && e->acked >= a->held.size));
}

/* Up to PAGE_MAX heads of nodes above `after`; *ret_next: the last one, or GOSSIP_NONE when that was all. */
static size_t page(struct gossip *g, struct peer *p, uint32_t after, bool changes, struct gossip_item items[PAGE_MAX],
                   uint32_t *ret_next)
{
    size_t count = 0;
    *ret_next = GOSSIP_NONE;
    for (uint32_t i = 0; i < g->author_count; i++) {
        struct author *a = g->authors[i];
        if ((after != GOSSIP_NONE && a->node <= after) || a->held.size == 0 || !a->whole || a->frozen ||
            !is_author(g, a->node))
            continue;
        if (changes && is_told(a, edge_find(a, p)))
            continue;
        struct edge *e = edge_get(a, p);
        if (e == NULL)
            continue;
        if (count == PAGE_MAX) {
            *ret_next = items[count - 1].node;
            break;
        }
        items[count++] = (struct gossip_item){.node = a->node, .head = a->held};
        e->telling = a->held.size;
    }
    return count;
}

static void send_page(struct gossip *g, struct peer *p, bool is_first)
{
    struct gossip_item items[PAGE_MAX];
    uint32_t next = GOSSIP_NONE;
    size_t count = p->mine_done ? 0 : page(g, p, p->mine_after, !p->full, items, &next);
    if (is_first && !p->full && count == 0) {
        p->changes_at = NEVER;
        return;
    }
    struct gossip_call *c = call_begin(g, p, CALL_FRONTIER, ME);
    p->telling = true;
    p->mine_after = next;
    p->mine_done = next == GOSSIP_NONE;
    p->changed_ms = g->now;
    p->changes_at = next == GOSSIP_NONE ? NEVER : g->now;
    ACT(g, .type = GOSSIP_SEND_FRONTIER, .peer = p->node, .call = c->id, .items = items, .item_count = count,
        .after = p->theirs_after, .next = GOSSIP_NONE);
}

void frontier_send(struct gossip *g, struct peer *p)
{
    if ((p->flags & PEER_NEIGHBOUR) == 0 || p->telling || (g->now < p->full_at && g->now < p->changes_at) ||
        !peer_can_call(g, p))
        return;
    p->full = g->now >= p->full_at;
    if (p->full)
        peer_forget(g, p);
    p->mine_after = p->theirs_after = GOSSIP_NONE;
    p->mine_done = false;
    p->pages = 0;
    send_page(g, p, true);
}

static void settle(struct gossip *g, struct peer *p, bool heard)
{
    p->telling = false;
    for (uint32_t i = 0; i < g->author_count; i++) {
        struct edge *e = edge_find(g->authors[i], p);
        if (e == NULL || e->telling == 0)
            continue;
        if (heard && e->telling > e->told)
            e->told = e->telling;
        e->telling = 0;
    }
}

void frontier_answered(struct gossip *g, struct peer *p, const struct gossip_item *items, size_t count, uint32_t next)
{
    settle(g, p, true);
    for (size_t i = 0; i < count; i++)
        claim(g, p, items[i].node, &items[i].head, false);
    bool is_more = (p->full && !p->mine_done) || (next != GOSSIP_NONE && next != p->theirs_after);
    p->theirs_after = next;
    if (is_more && ++p->pages < PAGES_MAX && peer_can_call(g, p)) {
        send_page(g, p, false);
        return;
    }
    if (p->full)
        p->full_at = g->now + jittered(g, GOSSIP_FRONTIER_MS);
    wake_at(g, p->full_at);
    wake_at(g, p->changes_at);
}

void frontier_failed(struct gossip *g, struct peer *p)
{
    settle(g, p, false);
    if (p->full)
        p->full_at = g->now;
    else
        p->changes_at = g->now;
    wake_at(g, p->retry_at);
}

/* What just came may be on its way to everybody already: those that still lack it are told a little later. In an
 * overlay once for each batch: ahead of it, or after a quiet time when the news comes. */
void frontier_changed(struct gossip *g, const struct author *a)
{
    for (unsigned i = 0; i < SLOTS_MAX; i++) {
        struct peer *p = g->peers[i];
        if (p == NULL || (p->flags & PEER_NEIGHBOUR) == 0 || is_told(a, edge_find(a, p)))
            continue;
        uint64_t due = sheet_is_overlay(g->sheet) ? batch_after(g, p->changed_ms + AHEAD_MS) - AHEAD_MS
                                                  : p->changed_ms + GOSSIP_CHANGES_MS;
        due = due > g->now + GRACE_MS ? due : g->now + GRACE_MS;
        p->changes_at = due < p->changes_at ? due : p->changes_at;
        wake_at(g, p->changes_at);
    }
}

/* ---- frontiers heard */

/* What the asker, by all it said in this session, does not hold yet. */
static bool is_news(const struct author *a, const struct peer *p)
{
    const struct edge *e = p != NULL && (p->flags & PEER_NEIGHBOUR) != 0 ? edge_find(a, p) : NULL;
    return e == NULL || e->claimed < a->held.size || (e->flags & EDGE_DIFFERS) != 0;
}

/* How much of a full page goes out: up to its last node of the roster. Who starts anew knows no others, and asks for
 * what comes after it. 0: all of them have left, and make room for the next. */
static size_t page_end(const struct gossip *g, const struct gossip_item *items, size_t count)
{
    while (count > 0 && !is_author(g, items[count - 1].node))
        count--;
    return count;
}

/* Where all are neighbours, the answer tells the news as well as a call would: while the peer keeps asking, it is not
 * called. Its next call comes first. */
static void told_by_answer(const struct gossip *g, struct peer *p)
{
    p->changed_ms = g->now + GRACE_MS;
    p->changes_at = max_u64(p->changes_at, p->changed_ms + GOSSIP_CHANGES_MS);
}

void frontier_request(struct gossip *g, uint32_t peer, uint64_t request, const struct gossip_item *items, size_t count,
                      uint32_t after, bool with_notes)
{
    struct peer *p = peer_find(g, peer);
    struct gossip_item out[PAGE_MAX];
    size_t n = 0;
    uint32_t next = GOSSIP_NONE;
    if (p != NULL && with_notes && after == GOSSIP_NONE) { /* it just started: perhaps with less than it had */
        peer_forget(g, p);
        for (uint32_t i = 0; i < g->author_count; i++) {
            struct edge *e = edge_find(g->authors[i], p);
            if (e != NULL)
                e->flags &= (uint8_t)~EDGE_FORK;
        }
    }
    for (size_t i = 0; p != NULL && i < count; i++)
        claim(g, p, items[i].node, &items[i].head, false);
    /* Of the asker's own log the store may hold more than is known here: it left the roster and came back, or what is
     * held is damaged. What it is not told of, it would sign anew. */
    if (with_notes && is_author(g, peer))
        (void)author_get(g, peer);
    for (uint32_t i = 0; i < g->author_count; i++) {
        const struct author *a = g->authors[i];
        const struct tree_head *head = with_notes && a->newest.size > a->held.size ? &a->newest : &a->held;
        bool is_asked = head->size > 0 || (with_notes && a->node == peer);
        if ((after != GOSSIP_NONE && a->node <= after) || !is_asked || (!with_notes && !a->whole) ||
            (!with_notes && (a->frozen || !is_author(g, a->node) || !is_news(a, p))))
            continue;
        if (n == PAGE_MAX && (n = page_end(g, out, n)) > 0) {
            next = out[n - 1].node;
            break;
        }
        out[n++] = (struct gossip_item){.node = a->node, .head = *head};
    }
    if (p != NULL && !sheet_is_overlay(g->sheet) && !with_notes && next == GOSSIP_NONE)
        told_by_answer(g, p);
    ACT(g, .type = GOSSIP_ANSWER_FRONTIER, .request = request, .peer = peer, .items = out, .item_count = n,
        .after = after, .next = next, .with_notes = with_notes);
}
