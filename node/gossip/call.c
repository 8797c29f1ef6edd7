/* call: the peers that this node calls, and what is under way to each: when may one be called again? */
#include "node/gossip/inside.h"
#include <stdlib.h>

#include "common/base/minmax.h"

#define NODE_BITS 13u /* of a call's number: GOSSIP_NODES_MAX < 8192 */

struct peer *peer_find(const struct gossip *g, uint32_t node)
{
    for (unsigned i = 0; i < SLOTS_MAX; i++)
        if (g->peers[i] != NULL && g->peers[i]->node == node)
            return g->peers[i];
    return NULL;
}

static bool signed_a_round(const struct gossip *g, unsigned slot)
{
    for (unsigned i = 0; i < g->round_count; i++)
        if ((g->rounds[i].signed_by >> slot & 1) != 0)
            return true;
    return false;
}

/* A slot is free for another once nothing is under way and nothing counts. */
static void leave(struct gossip *g, unsigned slot)
{
    struct peer *p = g->peers[slot];
    for (uint32_t i = 0; i < g->author_count; i++) {
        struct edge *e = edge_find(g->authors[i], p);
        if (e != NULL)
            *e = (struct edge){0};
    }
    g->peers[slot] = NULL;
    free(p);
}

static bool is_idle(const struct gossip *g, unsigned slot)
{
    return g->peers[slot]->call_count == 0 && !signed_a_round(g, slot);
}

/* Who is to be called, and as what. */
struct chosen {
    size_t count;
    uint32_t node[GOSSIP_DIRECT_MAX + 1 + COSIGN_MIRRORS_MAX];
    uint8_t flags[GOSSIP_DIRECT_MAX + 1 + COSIGN_MIRRORS_MAX];
    struct peer *fresh[GOSSIP_DIRECT_MAX + 1 + COSIGN_MIRRORS_MAX]; /* NULL: it is a peer already */
};

static void choose(struct chosen *c, uint32_t node, uint8_t flag)
{
    size_t i = 0;
    while (i < c->count && c->node[i] != node)
        i++;
    c->node[i] = node;
    c->flags[i] |= flag;
    c->count += i == c->count;
}

static uint8_t flags_of(const struct chosen *c, uint32_t node)
{
    for (size_t i = 0; i < c->count; i++)
        if (c->node[i] == node)
            return c->flags[i];
    return 0;
}

/* Everybody up to GOSSIP_DIRECT_MAX nodes, above that the overlay's neighbours; and always the own mirrors. */
static void choose_all(const struct gossip *g, struct chosen *ret)
{
    uint32_t at[GOSSIP_DIRECT_MAX + 1], mirrors[COSIGN_MIRRORS_MAX];
    size_t count = 0, mirror_count = gossip_mirrors(g, ME, mirrors);
    if ((roles_of(g, ME) & ROLE_MIRROR) != 0 && sheet_is_overlay(g->sheet)) {
        count = gossip_neighbours(g, ME, at);
    } else if ((roles_of(g, ME) & ROLE_MIRROR) != 0) {
        count = sheet_mirrors(g->sheet, at, GOSSIP_DIRECT_MAX + 1);
        for (size_t i = 0; i < count; i++)
            at[i] = to_node(g, at[i]);
    }
    *ret = (struct chosen){0};
    for (size_t i = 0; i < count; i++)
        if (at[i] != ME)
            choose(ret, at[i], PEER_NEIGHBOUR);
    for (size_t i = 0; i < mirror_count; i++)
        choose(ret, mirrors[i], PEER_MIRROR);
}

/* What can fail, before anything changes. */
static int make_fresh(const struct gossip *g, struct chosen *c)
{
    unsigned room = 0, needed = 0;
    int rc = 0;
    for (unsigned i = 0; i < SLOTS_MAX; i++)
        room += g->peers[i] == NULL || (flags_of(c, g->peers[i]->node) == 0 && is_idle(g, i));
    for (size_t i = 0; i < c->count && rc == 0; i++) {
        if (peer_find(g, c->node[i]) != NULL)
            continue;
        c->fresh[i] = calloc(1, sizeof(*c->fresh[i]));
        rc = c->fresh[i] == NULL ? ERR_NOMEM : ++needed > room ? ERR_FULL : 0;
    }
    for (size_t i = 0; i < c->count && rc != 0; i++)
        free(c->fresh[i]);
    return rc;
}

static void join(struct gossip *g, struct peer *p, uint32_t node, uint8_t flags)
{
    unsigned slot = 0;
    while (g->peers[slot] != NULL)
        slot++;
    *p = (struct peer){.node = node,
                       .slot = (uint8_t)slot,
                       .flags = flags,
                       .boot_after = GOSSIP_NONE,
                       .mine_after = GOSSIP_NONE,
                       .theirs_after = GOSSIP_NONE,
                       .full_at = g->now,
                       .changes_at = NEVER};
    g->peers[slot] = p;
}

int peers_choose(struct gossip *g)
{
    struct chosen c;
    choose_all(g, &c);
    TRY(make_fresh(g, &c));
    for (unsigned i = 0; i < SLOTS_MAX; i++) {
        if (g->peers[i] == NULL)
            continue;
        g->peers[i]->flags = flags_of(&c, g->peers[i]->node);
        if (g->peers[i]->flags == 0 && is_idle(g, i))
            leave(g, i);
    }
    for (size_t i = 0; i < c.count; i++)
        if (c.fresh[i] != NULL)
            join(g, c.fresh[i], c.node[i], c.flags[i]);
    return 0;
}

void peer_later(struct gossip *g, struct peer *p, uint64_t at_ms)
{
    p->wake_at = min_u64(p->wake_at, at_ms);
    wake_at(g, p->wake_at);
}

bool peer_can_call(struct gossip *g, struct peer *p)
{
    if (p->flags == 0 || p->call_count >= GOSSIP_CALLS_PER_PEER)
        return false;
    if (g->now >= p->retry_at)
        return true;
    peer_later(g, p, p->retry_at);
    return false;
}

struct gossip_call *call_begin(struct gossip *g, struct peer *p, enum call_type type, uint32_t author)
{
    struct gossip_call *c = p->calls;
    while (c->type != CALL_NONE)
        c++;
    *c = (struct gossip_call){
        .id = ++g->last_id << NODE_BITS | p->node, .type = type, .author = author, .began_ms = g->now};
    p->call_count++;
    return c;
}

bool call_end(struct gossip *g, uint64_t id, struct peer **ret_peer, struct gossip_call *ret)
{
    struct peer *p = peer_find(g, (uint32_t)(id & ((1u << NODE_BITS) - 1)));
    for (unsigned i = 0; p != NULL && i < GOSSIP_CALLS_PER_PEER; i++) {
        if (p->calls[i].type == CALL_NONE || p->calls[i].id != id)
            continue;
        *ret = p->calls[i];
        *ret_peer = p;
        p->calls[i].type = CALL_NONE;
        p->call_count--;
        return true;
    }
    return false;
}

void peer_answered(struct gossip *g, struct peer *p)
{
    p->seen_ms = g->now;
    p->connected = true;
    p->retry_at = p->retry_ms = 0;
}

static uint32_t doubled(uint32_t ms)
{
    if (ms < GOSSIP_RETRY_MIN_MS)
        return GOSSIP_RETRY_MIN_MS;
    return ms < GOSSIP_RETRY_MAX_MS / 2 ? ms * 2 : GOSSIP_RETRY_MAX_MS;
}

void peer_failed(struct gossip *g, struct peer *p)
{
    p->connected = false;
    if (p->retry_at <= g->now) /* the calls that were under way together fail together: once */
        p->retry_ms = doubled(p->retry_ms);
    p->retry_at = g->now + jittered(g, p->retry_ms);
    peer_later(g, p, p->retry_at);
}

void edge_later(struct gossip *g, struct peer *p, struct edge *e, uint64_t ms)
{
    e->retry_at = g->now + (ms < 1 ? 1 : ms > GOSSIP_RETRY_MAX_MS ? GOSSIP_RETRY_MAX_MS : ms);
    peer_later(g, p, e->retry_at);
}

void edge_failed(struct gossip *g, struct peer *p, struct edge *e)
{
    e->retry_ms = doubled(e->retry_ms);
    edge_later(g, p, e, jittered(g, e->retry_ms));
}
