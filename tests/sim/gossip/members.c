/* members: sets of nodes, and the rosters that say who belongs. */
#include "tests/sim/gossip/world.h"
#include <assert.h>
#include <stdlib.h>

bool set_has(const struct set *s, uint32_t node)
{
    return (s->word[node / 64] >> node % 64 & 1) != 0;
}

void set_add(struct set *s, uint32_t node)
{
    s->word[node / 64] |= UINT64_C(1) << node % 64;
}

struct set set_of_chance(struct world *w)
{
    struct set s = {0};
    for (uint32_t i = 0; i < w->s.nodes; i += 32) {
        uint32_t left = w->s.nodes - i;
        s.word[i / 64] |= chance(w, UINT64_C(1) << (left < 32 ? left : 32)) << i % 64;
    }
    return s;
}

uint32_t world_roster(struct world *w, const struct set *in, uint32_t rekeyed)
{
    assert(w->roster_count < ROSTERS_MAX);
    struct roster *r = &w->rosters[w->roster_count];
    struct gossip_settings s = {.name = w->members[0].name, .like = w->names};
    *r = (struct roster){.in = *in, .rekeyed = rekeyed, .members = calloc(w->s.nodes, sizeof(*r->members))};
    assert(r->members != NULL);
    for (uint32_t i = 0; i < w->s.nodes; i++)
        if (set_has(in, i))
            r->members[r->count++] = w->members[i];
    int rc = gossip_new(&s, &r->core);
    assert(rc == 0);
    rc = gossip_roster(r->core, r->members, r->count, 0);
    assert(rc == 0);
    return w->roster_count++;
}

void rosters_free(struct world *w)
{
    for (uint32_t i = 0; i < w->roster_count; i++) {
        gossip_free(w->rosters[i].core);
        free(w->rosters[i].members);
    }
}

size_t mirrors_of(const struct world *w, uint32_t author, uint32_t ret[COSIGN_MIRRORS_MAX])
{
    return gossip_mirrors(w->rosters[w->nodes[author].roster].core, author, ret);
}

unsigned mirrors_in(const struct world *w, uint32_t author, const struct set *s, unsigned *ret_quorum)
{
    uint32_t list[COSIGN_MIRRORS_MAX];
    size_t count = mirrors_of(w, author, list);
    unsigned in = 0;
    for (size_t i = 0; i < count; i++)
        in += set_has(s, list[i]);
    *ret_quorum = mirrors_quorum(count);
    return in;
}
