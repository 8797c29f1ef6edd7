/* table: names and numbers, rosters, committees and the overlay of the gossip core.
 *
 * A registry and its sheets may be shared by many cores of one process (one thread): a simulator of 5,000 nodes keeps
 * one.
 */
#include "common/walk/committee.h"
#include "node/gossip/inside.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define NO_PLACE UINT16_MAX
#define CYCLES (GOSSIP_DEGREE / 2)

struct registry {
    unsigned refs;
    uint32_t count, cap, slot_count;
    char **names;
    uint32_t *slots; /* open addressing: index + 1, 0 free */
    struct sheet *sheet;
};

struct sheet {
    unsigned refs;
    uint32_t known;    /* indexes below have a role and places */
    uint32_t count;    /* members */
    uint32_t nodes;    /* members with a role here */
    uint32_t mirrors;  /* members of the overlay */
    uint16_t *members; /* indexes, in the roster's order */
    uint8_t *roles;    /* by index */
    char **operators;  /* by index; NULL: no member */
    uint16_t *cycles[CYCLES], *places[CYCLES];
    struct gossip_committee **committees; /* by index, when asked for */
};

static uint32_t name_hash(struct bytes name)
{
    uint32_t h = 2166136261u; /* FNV-1a: finds, proves nothing */
    for (size_t i = 0; i < name.len; i++)
        h = (h ^ name.p[i]) * 16777619u;
    return h;
}

int registry_new(struct registry **ret)
{
    struct registry *b = calloc(1, sizeof(*b));
    if (b == NULL)
        return ERR_NOMEM;
    b->refs = 1;
    *ret = b;
    return 0;
}

struct registry *registry_ref(struct registry *b)
{
    b->refs++;
    return b;
}

void registry_unref(struct registry *b)
{
    if (b == NULL || --b->refs > 0)
        return;
    sheet_unref(b->sheet);
    for (uint32_t i = 0; i < b->count; i++)
        free(b->names[i]);
    free(b->names);
    free(b->slots);
    free(b);
}

uint32_t registry_find(const struct registry *b, struct bytes name)
{
    if (b->slot_count == 0)
        return GOSSIP_NONE;
    for (uint32_t at = name_hash(name) & (b->slot_count - 1); b->slots[at] != 0; at = (at + 1) & (b->slot_count - 1))
        if (bytes_is(name, b->names[b->slots[at] - 1]))
            return b->slots[at] - 1;
    return GOSSIP_NONE;
}

const char *registry_name(const struct registry *b, uint32_t index)
{
    return index < b->count ? b->names[index] : NULL;
}

uint32_t registry_count(const struct registry *b)
{
    return b->count;
}

static void slot_put(uint32_t *slots, uint32_t slot_count, const char *name, uint32_t index)
{
    uint32_t at = name_hash(bytes_str(name)) & (slot_count - 1);
    while (slots[at] != 0)
        at = (at + 1) & (slot_count - 1);
    slots[at] = index + 1;
}

static int registry_grow(struct registry *b)
{
    uint32_t cap = b->cap == 0 ? 16 : b->cap * 2;
    char **names = realloc(b->names, cap * sizeof(*names));
    if (names == NULL)
        return ERR_NOMEM;
    b->names = names;
    uint32_t *slots = calloc(cap * 2, sizeof(*slots));
    if (slots == NULL)
        return ERR_NOMEM;
    for (uint32_t i = 0; i < b->count; i++)
        slot_put(slots, cap * 2, b->names[i], i);
    free(b->slots);
    b->slots = slots;
    b->slot_count = cap * 2;
    b->cap = cap;
    return 0;
}

int registry_put(struct registry *b, struct bytes name, uint32_t *ret_index)
{
    *ret_index = registry_find(b, name);
    if (*ret_index != GOSSIP_NONE)
        return 0;
    if (b->count >= GOSSIP_NODES_MAX)
        return ERR_FULL;
    if (b->count == b->cap)
        TRY(registry_grow(b));
    char *copy = strndup((const char *)name.p, name.len);
    if (copy == NULL)
        return ERR_NOMEM;
    b->names[b->count] = copy;
    slot_put(b->slots, b->slot_count, copy, b->count);
    *ret_index = b->count++;
    return 0;
}

struct sheet *sheet_ref(struct sheet *s)
{
    s->refs++;
    return s;
}

void sheet_unref(struct sheet *s)
{
    if (s == NULL || --s->refs > 0)
        return;
    for (unsigned c = 0; c < CYCLES; c++) {
        free(s->cycles[c]);
        free(s->places[c]);
    }
    if (s->committees != NULL)
        for (uint32_t i = 0; i < s->known; i++)
            free(s->committees[i]);
    if (s->operators != NULL)
        for (uint32_t i = 0; i < s->known; i++)
            free(s->operators[i]);
    free(s->committees);
    free(s->operators);
    free(s->members);
    free(s->roles);
    free(s);
}

static unsigned member_roles(const struct gossip_member *m)
{
    return ROLE_IN | (m->author ? ROLE_AUTHOR : 0u) | (m->mirror ? ROLE_MIRROR : 0u);
}

static bool is_same(const struct sheet *s, const struct registry *b, const struct gossip_member *members, size_t count)
{
    if (s == NULL || s->count != count)
        return false;
    for (size_t i = 0; i < count; i++)
        if (strcmp(b->names[s->members[i]], members[i].name) != 0 ||
            strcmp(s->operators[s->members[i]], members[i].operator_) != 0 ||
            s->roles[s->members[i]] != member_roles(&members[i]))
            return false;
    return true;
}

struct ranked {
    uint8_t rank[HASH_LEN];
    uint32_t node;
};

static int by_rank(const void *a, const void *b)
{
    return memcmp(((const struct ranked *)a)->rank, ((const struct ranked *)b)->rank, HASH_LEN);
}

static int make_cycle(struct sheet *s, const struct registry *b, unsigned cycle, struct ranked *order)
{
    s->cycles[cycle] = calloc(s->mirrors + 1u, sizeof(uint16_t));
    s->places[cycle] = malloc((s->known + 1u) * sizeof(uint16_t));
    if (s->cycles[cycle] == NULL || s->places[cycle] == NULL)
        return ERR_NOMEM;
    memset(s->places[cycle], 0xff, (s->known + 1u) * sizeof(uint16_t));
    uint32_t n = 0;
    for (uint32_t i = 0; i < s->known; i++) {
        if ((s->roles[i] & ROLE_MIRROR) == 0)
            continue;
        context_overlay(cycle, bytes_str(b->names[i]), order[n].rank);
        order[n++].node = i;
    }
    qsort(order, n, sizeof(*order), by_rank);
    for (uint32_t i = 0; i < n; i++) {
        s->cycles[cycle][i] = (uint16_t)order[i].node;
        s->places[cycle][order[i].node] = (uint16_t)i;
    }
    return 0;
}

static int sheet_fill(struct sheet *s, struct registry *b, const struct gossip_member *members, size_t count)
{
    s->members = calloc(count + 1, sizeof(*s->members));
    if (s->members == NULL)
        return ERR_NOMEM;
    for (size_t i = 0; i < count; i++) {
        uint32_t index;
        TRY(registry_put(b, bytes_str(members[i].name), &index));
        s->members[i] = (uint16_t)index;
    }
    s->count = (uint32_t)count;
    s->known = b->count;
    s->roles = calloc(s->known + 1u, sizeof(*s->roles));
    s->committees = calloc(s->known + 1u, sizeof(struct gossip_committee *));
    s->operators = calloc(s->known + 1u, sizeof(char *));
    if (s->roles == NULL || s->committees == NULL || s->operators == NULL)
        return ERR_NOMEM;
    for (size_t i = 0; i < count; i++) {
        s->roles[s->members[i]] = (uint8_t)member_roles(&members[i]);
        if ((s->operators[s->members[i]] = strdup(members[i].operator_)) == NULL)
            return ERR_NOMEM;
        s->nodes += members[i].author || members[i].mirror;
        s->mirrors += members[i].mirror;
    }
    struct ranked *order = calloc(s->mirrors + 1u, sizeof(*order));
    if (order == NULL)
        return ERR_NOMEM;
    int rc = 0;
    for (unsigned c = 0; c < CYCLES && rc == 0; c++)
        rc = make_cycle(s, b, c, order);
    free(order);
    return rc;
}

int sheet_make(struct registry *b, const struct gossip_member *members, size_t count, struct sheet **ret)
{
    if (count > GOSSIP_NODES_MAX)
        return ERR_FULL;
    if (is_same(b->sheet, b, members, count)) {
        *ret = sheet_ref(b->sheet);
        return 0;
    }
    struct sheet *s = calloc(1, sizeof(*s));
    if (s == NULL)
        return ERR_NOMEM;
    s->refs = 1;
    int rc = sheet_fill(s, b, members, count);
    if (rc != 0) {
        sheet_unref(s);
        return rc;
    }
    sheet_unref(b->sheet);
    b->sheet = sheet_ref(s);
    *ret = s;
    return 0;
}

unsigned sheet_roles(const struct sheet *s, uint32_t index)
{
    return s != NULL && index < s->known ? s->roles[index] : 0;
}

bool sheet_is_overlay(const struct sheet *s)
{
    return s != NULL && s->nodes > GOSSIP_DIRECT_MAX;
}

static void rank_committee(const struct sheet *s, const struct registry *b, uint32_t author,
                           struct gossip_committee *ret)
{
    struct committee c = {.author = bytes_str(b->names[author])};
    for (uint32_t i = 0; i < s->known; i++)
        if ((s->roles[i] & ROLE_MIRROR) != 0)
            committee_offer(&c, bytes_str(b->names[i]), bytes_str(s->operators[i]), i);
    ret->count = c.count;
    for (size_t i = 0; i < c.count; i++)
        ret->node[i] = c.seat[i].member;
}

void sheet_committee(const struct sheet *s, const struct registry *b, uint32_t author, struct gossip_committee *ret)
{
    *ret = (struct gossip_committee){0};
    if (s == NULL || author >= b->count)
        return;
    if (author < s->known && s->committees[author] != NULL) {
        *ret = *s->committees[author];
        return;
    }
    rank_committee(s, b, author, ret);
    if (author < s->known && (s->committees[author] = malloc(sizeof(*ret))) != NULL)
        *s->committees[author] = *ret;
}

static void add_once(uint32_t node, uint32_t self, uint32_t ret[GOSSIP_DEGREE], size_t *count)
{
    for (size_t i = 0; i < *count; i++)
        if (ret[i] == node)
            return;
    if (node != self)
        ret[(*count)++] = node;
}

size_t sheet_neighbours(const struct sheet *s, uint32_t node, uint32_t ret[GOSSIP_DEGREE])
{
    size_t count = 0;
    if ((sheet_roles(s, node) & ROLE_MIRROR) == 0)
        return 0;
    for (unsigned c = 0; c < CYCLES; c++) {
        uint32_t place = s->places[c][node];
        assert(place != NO_PLACE);
        add_once(s->cycles[c][(place + 1) % s->mirrors], node, ret, &count);
        add_once(s->cycles[c][(place + s->mirrors - 1) % s->mirrors], node, ret, &count);
    }
    return count;
}

size_t sheet_mirrors(const struct sheet *s, uint32_t *ret, size_t max)
{
    size_t count = 0;
    for (uint32_t i = 0; s != NULL && i < s->known && count < max; i++)
        if ((s->roles[i] & ROLE_MIRROR) != 0)
            ret[count++] = i;
    return count;
}
