/* lookup: small helpers that find the core's authors, edges, roles and node numbers, and set its next wake-up. */
#include "node/gossip/inside.h"
#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"

/* ---- numbers and roles */

/* This node has number 0. The others follow in the order of the registry, which several cores may share. */
static uint32_t to_index(const struct gossip *g, uint32_t node)
{
    if (node == ME)
        return g->me;
    return node <= g->me ? node - 1 : node;
}

uint32_t to_node(const struct gossip *g, uint32_t index)
{
    if (index == g->me)
        return ME;
    return index < g->me ? index + 1 : index;
}

uint32_t gossip_number(const struct gossip *g, struct bytes name)
{
    uint32_t index = registry_find(g->registry, name);
    return index == GOSSIP_NONE ? GOSSIP_NONE : to_node(g, index);
}

const char *gossip_name(const struct gossip *g, uint32_t node)
{
    return node < registry_count(g->registry) ? registry_name(g->registry, to_index(g, node)) : NULL;
}

uint32_t gossip_count(const struct gossip *g)
{
    return registry_count(g->registry);
}

unsigned roles_of(const struct gossip *g, uint32_t node)
{
    return sheet_roles(g->sheet, to_index(g, node));
}

bool is_author(const struct gossip *g, uint32_t node)
{
    return node < gossip_count(g) && (node == ME || (roles_of(g, node) & ROLE_AUTHOR) != 0);
}

size_t gossip_mirrors(const struct gossip *g, uint32_t author, uint32_t ret[COSIGN_MIRRORS_MAX])
{
    if (author >= registry_count(g->registry))
        return 0;

    struct gossip_committee c;
    sheet_committee(g->sheet, g->registry, to_index(g, author), &c);
    for (size_t i = 0; i < c.count; i++)
        ret[i] = to_node(g, c.node[i]);
    return c.count;
}

size_t gossip_neighbours(const struct gossip *g, uint32_t node, uint32_t ret[GOSSIP_DEGREE])
{
    size_t count = node < registry_count(g->registry) ? sheet_neighbours(g->sheet, to_index(g, node), ret) : 0;
    for (size_t i = 0; i < count; i++)
        ret[i] = to_node(g, ret[i]);
    return count;
}

bool is_mirror_of(const struct gossip *g, uint32_t author)
{
    struct gossip_committee c;
    sheet_committee(g->sheet, g->registry, to_index(g, author), &c);
    for (size_t i = 0; i < c.count; i++)
        if (c.node[i] == g->me)
            return author != ME;
    return false;
}

/* ---- authors and edges */

static uint32_t author_place(const struct gossip *g, uint32_t node)
{
    uint32_t low = 0, high = g->author_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (g->authors[middle]->node < node)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct author *author_find(const struct gossip *g, uint32_t node)
{
    uint32_t at = author_place(g, node);
    return at < g->author_count && g->authors[at]->node == node ? g->authors[at] : NULL;
}

struct author *author_get(struct gossip *g, uint32_t node)
{
    uint32_t at = author_place(g, node);
    if (at < g->author_count && g->authors[at]->node == node)
        return g->authors[at];

    if (g->author_count == g->author_cap) {
        uint32_t cap = g->author_cap == 0 ? 8 : g->author_cap * 2;
        struct author **grown = realloc(g->authors, cap * sizeof(struct author *));
        if (grown == NULL)
            return NULL;
        g->authors = grown;
        g->author_cap = cap;
    }

    struct author *a = calloc(1, sizeof(*a));
    if (a == NULL)
        return NULL;
    *a = (struct author){.node = node, .whole = true, .pull_at = NEVER};

    memmove(g->authors + at + 1, g->authors + at, (g->author_count - at) * sizeof(struct author *));
    g->authors[at] = a;
    g->author_count++;
    return a;
}

struct edge *edge_find(const struct author *a, const struct peer *p)
{
    return p->slot < a->edge_count ? &a->edges[p->slot] : NULL;
}

struct edge *edge_get(struct author *a, const struct peer *p)
{
    if (p->slot >= a->edge_count) {
        uint16_t count = (uint16_t)(p->slot + 1u);
        struct edge *grown = realloc(a->edges, count * sizeof(*grown));
        if (grown == NULL)
            return NULL;
        memset(grown + a->edge_count, 0, (size_t)(count - a->edge_count) * sizeof(*grown));
        a->edges = grown;
        a->edge_count = count;
    }
    return &a->edges[p->slot];
}

int head_compare(const struct author *a, const struct tree_head *head)
{
    if (head->size == 0)
        return 1;
    for (unsigned i = 0; i < RECENT_MAX; i++)
        if (a->recent[i].size == head->size)
            return head_equal(&a->recent[i], head) ? 1 : -1;
    return 0;
}

/* ---- time */

void wake_at(struct gossip *g, uint64_t ms)
{
    g->wake_at = min_u64(g->wake_at, ms);
}

uint64_t jittered(struct gossip *g, uint64_t ms)
{
    uint8_t raw[4] = {0};
    if (g->s.rng.fill == NULL || g->s.rng.fill(g->s.rng.arg, raw, sizeof(raw)) != 0)
        return ms;

    uint64_t chance = (uint64_t)raw[0] << 24 | (uint64_t)raw[1] << 16 | (uint64_t)raw[2] << 8 | raw[3];
    return ms - ms / 2 * chance / UINT32_MAX;
}
