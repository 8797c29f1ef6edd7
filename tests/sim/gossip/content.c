/* content: logs as trees of branches, their heads and roots, and tags that stand for signatures. */
#include "tests/sim/gossip/world.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

uint32_t tree_branch(struct log_tree *t, uint32_t parent, uint64_t fork)
{
    t->branches = realloc(t->branches, (t->count + 1) * sizeof(*t->branches));
    assert(t->branches != NULL);
    t->branches[t->count] = (struct branch){.parent = parent, .fork = fork, .tip = fork};
    return t->count++;
}

struct head tree_canonical(const struct log_tree *t, struct head h)
{
    assert(h.branch < t->count);
    while (h.branch != 0 && h.size <= t->branches[h.branch].fork)
        h.branch = t->branches[h.branch].parent;
    return h;
}

bool tree_goes(const struct log_tree *t, struct head a, struct head b)
{
    uint64_t least = a.size < b.size ? a.size : b.size;
    a.size = b.size = least;
    return least == 0 || tree_canonical(t, a).branch == tree_canonical(t, b).branch;
}

void tree_free(struct log_tree *t)
{
    free(t->branches);
    free(t->signed_ms);
}

uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

static uint64_t tag_of(const struct world *w, uint64_t key, uint32_t author, struct head h)
{
    struct head c = tree_canonical(&w->logs[author], h);
    uint64_t x = mix(w->s.seed + UINT64_C(0x9e3779b97f4a7c15) * (key + 1));
    x = mix(x ^ ((uint64_t)author << 32 | c.branch));
    return mix(x + c.size) | 1;
}

uint64_t note_tag(const struct world *w, uint32_t author, struct head h)
{
    return tag_of(w, 2u * w->logs[author].node, author, h);
}

uint64_t cosign_tag(const struct world *w, uint32_t roster, uint32_t mirror, uint32_t author, struct head h)
{
    uint32_t key = w->rosters[roster].rekeyed == mirror ? GOSSIP_NODES_MAX + mirror : mirror;
    return tag_of(w, 2u * key + 1, author, h);
}

/* Root: u32 author + 1, u32 branch, u64 size, u64 of a hash; the core only compares. */
struct tree_head to_core(const struct world *w, uint32_t author, struct head h)
{
    struct tree_head out = {.size = h.size};
    if (h.size == 0)
        return out;
    bool is_known = author < w->s.authors && h.branch < w->logs[author].count;
    struct head c = is_known ? tree_canonical(&w->logs[author], h) : h; /* liars name what is not there */
    uint32_t words[2] = {author + 1, c.branch};
    uint64_t check = mix(mix(words[0]) ^ mix(words[1] + UINT64_C(77)) ^ c.size);
    memcpy(out.root, words, sizeof(words));
    memcpy(out.root + 8, &c.size, 8);
    memcpy(out.root + 16, &check, 8);
    return out;
}

struct head from_core(const struct tree_head *h)
{
    uint32_t words[2];
    uint64_t size, check;
    if (h->size == 0)
        return (struct head){0};
    memcpy(words, h->root, sizeof(words));
    memcpy(&size, h->root + 8, 8);
    memcpy(&check, h->root + 16, 8);
    bool is_ours = size == h->size && check == mix(mix(words[0]) ^ mix(words[1] + UINT64_C(77)) ^ size);
    return (struct head){is_ours ? words[1] : NOBODY, h->size};
}
