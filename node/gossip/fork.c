/* fork: heads that may not go with what is held, the search for the proof, and the flood once there is one.
 *
 * One search per author at a time and DOUBTS_MAX doubts: a liar can keep the search busy, but
 * neither fill the memory nor keep others out. A peer whose unsigned root came to nothing is not
 * heard about that author for 5 to 10 s. */
#include "node/gossip/inside.h"
#include <stdlib.h>
#include <string.h>

/* A larger head of the own log may be the owner's news that has not come here yet. */
#define OWN_NEWS_MS GOSSIP_CHANGES_MS

static void doubt_drop(struct author *a, unsigned at)
{
    memmove(a->doubts + at, a->doubts + at + 1, (--a->doubt_count - at) * sizeof(*a->doubts));
}

/* ret: whether it can be given to the owner now. Dropped when it goes with what is held. */
static bool is_ripe(struct gossip *g, const struct author *a, unsigned at, bool *ret_drop)
{
    const struct doubt *d = &a->doubts[at];
    int same = head_compare(a, &d->head);
    *ret_drop = same > 0;
    if (same != 0)
        return same < 0;
    if (d->head.size < a->held.size || d->conflicts)
        return true;
    if (a->node == ME && g->stage == STAGE_RECOVERING)
        return g->recover_failed;
    if (a->node != ME || g->stage != STAGE_READY)
        return false;
    wake_at(g, d->since_ms + OWN_NEWS_MS);
    return g->now >= d->since_ms + OWN_NEWS_MS;
}

void doubts_check(struct gossip *g, struct author *a)
{
    unsigned next = DOUBTS_MAX; /* the oldest that is signed, else the oldest */
    if (a->frozen || a->searching || g->stage == STAGE_IDLE)
        return;
    for (unsigned i = 0; i < a->doubt_count;) {
        bool drop, ripe = is_ripe(g, a, i, &drop);
        if (ripe && (next == DOUBTS_MAX || (a->doubts[i].is_signed && !a->doubts[next].is_signed)))
            next = i;
        if (drop)
            doubt_drop(a, i);
        else
            i++;
    }
    if (next == DOUBTS_MAX)
        return;
    struct doubt d = a->doubts[next];
    memmove(a->doubts + 1, a->doubts, next * sizeof(*a->doubts));
    a->doubts[0] = d;
    a->searching = true;
    ACT(g, .type = GOSSIP_SEARCH, .author = a->node, .peer = d.peer, .head = d.head);
}

bool doubts_wait(struct gossip *g, const struct author *a)
{
    for (unsigned i = 0; i < a->doubt_count; i++) {
        bool drop;
        if (a->doubts[i].is_signed && ((i == 0 && a->searching) || is_ripe(g, a, i, &drop)))
            return true;
    }
    return false;
}

/* Whoever has most places from `first` on, with one more for peer, loses the oldest of them: who brings many pushes out
 * nobody else's. */
static unsigned of_the_busiest(const struct author *a, unsigned first, uint32_t peer)
{
    unsigned at = first, most = 0;
    for (unsigned i = first; i < a->doubt_count; i++) {
        unsigned count = a->doubts[i].peer == peer;
        for (unsigned k = first; k < a->doubt_count; k++)
            count += a->doubts[k].peer == a->doubts[i].peer;
        if (count <= most)
            continue;
        most = count;
        at = i;
    }
    return at;
}

/* What is merely said makes room for what is signed, never the other way round. False: there is none. */
static bool make_room(struct author *a, uint32_t peer, bool is_signed)
{
    unsigned first = a->searching ? 1 : 0, at = first;
    if (a->doubts == NULL && (a->doubts = calloc(DOUBTS_MAX, sizeof(*a->doubts))) == NULL)
        return false;
    if (a->doubt_count < DOUBTS_MAX)
        return true;
    while (at < a->doubt_count && a->doubts[at].is_signed)
        at++;
    if (at == a->doubt_count && !is_signed)
        return false;
    doubt_drop(a, at < a->doubt_count ? at : of_the_busiest(a, first, peer));
    return true;
}

/* For a doubt without a peer the author is asked too, and it is the one who need not want the proof found. */
static bool asks_author(const struct author *a, const struct doubt *d)
{
    return d->peer == a->node || d->peer == GOSSIP_NONE;
}

static void add(struct gossip *g, struct author *a, const struct doubt *new)
{
    if (a->frozen || head_compare(a, &new->head) > 0)
        return;
    for (unsigned i = 0; i < a->doubt_count; i++) {
        struct doubt *d = &a->doubts[i];
        bool knows_better = !asks_author(a, new) && asks_author(a, d) && new->is_signed;
        if (!head_equal(&d->head, &new->head) || (knows_better && i == 0 && a->searching))
            continue;
        if (knows_better)
            d->peer = new->peer;
        d->conflicts = d->conflicts || new->conflicts;
        d->is_signed = d->is_signed || new->is_signed;
        doubts_check(g, a);
        return;
    }
    if (!make_room(a, new->peer, new->is_signed))
        return;
    a->doubts[a->doubt_count] = *new;
    a->doubts[a->doubt_count++].since_ms = g->now;
    doubts_check(g, a);
}

void doubt_add(struct gossip *g, struct author *a, uint32_t peer, const struct tree_head *head)
{
    add(g, a, &(const struct doubt){.head = *head, .peer = peer, .is_signed = true});
}

/* A root costs nothing to invent: one of each peer at a time. */
void doubt_claim(struct gossip *g, struct author *a, const struct peer *p, const struct tree_head *head)
{
    for (unsigned i = 0; i < a->doubt_count; i++)
        if (a->doubts[i].peer == p->node && !a->doubts[i].is_signed)
            return;
    add(g, a, &(const struct doubt){.head = *head, .peer = p->node});
}

/* Also a head beyond what is held: it will never be reached. */
void doubt_conflict(struct gossip *g, struct author *a, uint32_t peer, const struct tree_head *head)
{
    add(g, a, &(const struct doubt){.head = *head, .peer = peer, .is_signed = true, .conflicts = true});
}

bool gossip_doubts(const struct gossip *g, uint32_t author, const struct tree_head *head)
{
    const struct author *a = author_find(g, author);
    for (unsigned i = 0; a != NULL && i < a->doubt_count; i++)
        if (head_equal(&a->doubts[i].head, head))
            return true;
    return false;
}

/* Nothing was found. Who said another root for the size that is held is not served this author's log for a while, and
 * what it says without showing it is not looked into, in whatever session. */
void search_over(struct gossip *g, struct author *a)
{
    const struct doubt *d = &a->doubts[0];
    struct peer *p = d->peer != GOSSIP_NONE ? peer_find(g, d->peer) : NULL;
    struct edge *e = p != NULL ? edge_find(a, p) : NULL;
    int same = head_compare(a, &d->head);
    if (e != NULL && same < 0) {
        e->claimed = 0;
        edge_later(g, p, e, jittered(g, GOSSIP_RETRY_MAX_MS));
    }
    if (e != NULL && same <= 0 && !d->is_signed)
        e->believed_at = g->now + jittered(g, GOSSIP_RETRY_MAX_MS);
    a->searching = false;
    doubt_drop(a, 0);
    doubts_check(g, a);
}

void author_freeze(struct author *a)
{
    a->frozen = true;
    a->searching = false;
    a->doubt_count = 0;
    a->pull_at = NEVER;
}

bool fork_found(struct gossip *g, struct author *a)
{
    if (a->forked)
        return false;
    author_freeze(a);
    a->forked = true;
    for (unsigned i = 0; i < SLOTS_MAX; i++)
        if (g->peers[i] != NULL)
            fork_send(g, g->peers[i]);
    if (a->node != ME || g->halted)
        return false;
    g->halted = true;
    ACT(g, .type = GOSSIP_HALT, .author = ME);
    return true;
}

void fork_send(struct gossip *g, struct peer *p)
{
    for (uint32_t i = 0; i < g->author_count && g->stage != STAGE_IDLE; i++) {
        struct author *a = g->authors[i];
        if (!a->forked)
            continue;
        struct edge *e = edge_get(a, p);
        if (e == NULL || (e->flags & (EDGE_FORK | EDGE_FORKING)) != 0 || g->now < e->retry_at || !peer_can_call(g, p))
            continue;
        struct gossip_call *c = call_begin(g, p, CALL_FORK, a->node);
        e->flags |= EDGE_FORKING;
        ACT(g, .type = GOSSIP_SEND_FORK, .peer = p->node, .author = a->node, .call = c->id);
    }
}
