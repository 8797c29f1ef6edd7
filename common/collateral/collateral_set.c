/* collateral_set: a sorted array of shared items. */
#include "common/collateral/collateral_set.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct collateral_set {
    struct collateral_item **at;
    size_t count, places, bytes, refs;
    uint8_t digest[HASH_LEN];
};

/* ---- items */

static struct bytes copy_to(uint8_t **place, struct bytes from)
{
    struct bytes copy = BYTES(*place, from.len);
    if (from.len > 0)
        memcpy(*place, from.p, from.len);
    *place += from.len;
    return copy;
}

int collateral_item_new(const struct collateral_label *label, const struct msg_piece *piece,
                        struct collateral_item **ret, struct err *err)
{
    size_t count = piece->parts.count, size = piece->format.len;
    for (size_t i = 0; i < count; i++)
        size += piece->parts.at[i].name.len + piece->parts.at[i].data.len;
    if (size > COLLATERAL_ITEM_MAX)
        return err_set(err, ERR_TOO_LONG, "%s has %zu bytes, at most %zu", label->name, size, COLLATERAL_ITEM_MAX);
    struct collateral_item *item = malloc(sizeof(*item) + count * sizeof(item->parts[0]) + size);
    if (item == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    uint8_t *place = (uint8_t *)(item->parts + count);
    *item = (struct collateral_item){.label = *label, .size = size, .refs = 1};
    item->piece = (struct msg_piece){copy_to(&place, piece->format), {item->parts, count}};
    for (size_t i = 0; i < count; i++) {
        item->parts[i].name = copy_to(&place, piece->parts.at[i].name);
        item->parts[i].data = copy_to(&place, piece->parts.at[i].data);
    }
    *ret = item;
    return 0;
}

void collateral_item_unref(struct collateral_item *item)
{
    if (item != NULL && --item->refs == 0)
        free(item);
}

/* ---- life */

int collateral_set_copy(const struct collateral_set *s, struct collateral_set **ret)
{
    size_t count = collateral_set_count(s), places = count + COLLATERAL_BATCH_MAX;
    struct collateral_set *copy = malloc(sizeof(*copy));
    struct collateral_item **at = calloc(places, sizeof(struct collateral_item *));
    if (copy == NULL || at == NULL) {
        free(copy);
        free(at);
        return ERR_NOMEM;
    }
    *copy = (struct collateral_set){.at = at, .count = count, .places = places, .refs = 1};
    collateral_set_digest(s, copy->digest);
    for (size_t i = 0; i < count; i++) {
        at[i] = s->at[i];
        at[i]->refs++;
        copy->bytes += at[i]->size;
    }
    *ret = copy;
    return 0;
}

struct collateral_set *collateral_set_ref(struct collateral_set *s)
{
    if (s != NULL)
        s->refs++;
    return s;
}

void collateral_set_unref(struct collateral_set *s)
{
    if (s == NULL || --s->refs > 0)
        return;
    for (size_t i = 0; i < s->count; i++)
        collateral_item_unref(s->at[i]);
    free(s->at);
    free(s);
}

/* ---- reading */

size_t collateral_set_count(const struct collateral_set *s)
{
    return s != NULL ? s->count : 0;
}

const struct collateral_item *collateral_set_at(const struct collateral_set *s, size_t index)
{
    assert(index < collateral_set_count(s));
    return s->at[index];
}

size_t collateral_set_after(const struct collateral_set *s, struct bytes name)
{
    size_t low = 0, high = collateral_set_count(s);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (bytes_compare(bytes_str(s->at[middle]->label.name), name) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct collateral_item *collateral_set_find(const struct collateral_set *s, struct bytes name)
{
    size_t i = collateral_set_after(s, name);
    const struct collateral_item *before = i > 0 ? collateral_set_at(s, i - 1) : NULL;
    return before != NULL && bytes_is(name, before->label.name) ? before : NULL;
}

void collateral_set_digest(const struct collateral_set *s, uint8_t ret[HASH_LEN])
{
    static const uint8_t none[HASH_LEN];
    memcpy(ret, s != NULL ? s->digest : none, HASH_LEN);
}

static bool find_piece(const void *arg, const char *name, struct piece *ret)
{
    const struct collateral_item *item = collateral_set_find(arg, bytes_str(name));
    return item != NULL && item->size > 0 && piece_view(&item->piece, ret, NULL) == 0;
}

struct collateral collateral_set_source(const struct collateral_set *s)
{
    return (struct collateral){find_piece, s};
}

/* ---- changing */

static bool is_newer(const struct collateral_label *a, const struct collateral_label *b)
{
    if (a->serial != b->serial)
        return a->serial > b->serial;
    return a->issued_ms != b->issued_ms ? a->issued_ms > b->issued_ms : a->expires_ms > b->expires_ms;
}

/* Parts that a wrong clock has cost may come again. */
bool collateral_set_lacks(const struct collateral_set *s, const struct collateral_label *label)
{
    const struct collateral_item *held = collateral_set_find(s, bytes_str(label->name));
    return held == NULL || is_newer(label, &held->label) || (held->size == 0 && !is_newer(&held->label, label));
}

/* Into the digest, or out of it. */
static void toggle(struct collateral_set *s, const struct collateral_item *item)
{
    uint8_t hash[HASH_LEN];
    struct th *t = th_begin("collateral-label");
    th_add_str(t, item->label.name);
    th_add_u64(t, item->label.serial);
    th_add_u64(t, item->label.issued_ms);
    th_add_u64(t, item->label.expires_ms);
    th_add_u64(t, item->size);
    th_finish(t, hash);
    for (size_t i = 0; i < HASH_LEN; i++)
        s->digest[i] ^= hash[i];
}

/* Takes over a reference. */
static void replace(struct collateral_set *s, size_t i, struct collateral_item *item)
{
    if (s->at[i] != NULL) {
        toggle(s, s->at[i]);
        s->bytes -= s->at[i]->size;
        collateral_item_unref(s->at[i]);
    }
    toggle(s, item);
    s->bytes += item->size;
    s->at[i] = item;
}

static int make_room(struct collateral_set *s, const struct collateral_item *item, const struct collateral_item *held,
                     uint64_t now_ms, struct err *err)
{
    static const struct msg_piece nothing;
    size_t most = COLLATERAL_SET_BYTES_MAX - item->size + (held != NULL ? held->size : 0);
    for (size_t i = 0; i < s->count && s->bytes > most; i++) {
        struct collateral_item *bare = NULL;
        if (s->at[i] == held || s->at[i]->size == 0 || s->at[i]->label.expires_ms > now_ms)
            continue;
        TRY(collateral_item_new(&s->at[i]->label, &nothing, &bare, err));
        replace(s, i, bare);
    }
    if (s->bytes > most)
        return err_set(err, ERR_FULL,
                       "no room for %s: %zu MiB of collateral are in date; import only what your "
                       "machines need",
                       item->label.name, COLLATERAL_SET_BYTES_MAX >> 20);
    return 0;
}

static int open_gap(struct collateral_set *s, size_t i, struct err *err)
{
    if (s->count == s->places) {
        struct collateral_item **at = reallocarray(s->at, 2 * s->places, sizeof(struct collateral_item *));
        if (at == NULL)
            return err_set(err, ERR_NOMEM, "out of memory");
        s->at = at;
        s->places *= 2;
    }
    memmove(s->at + i + 1, s->at + i, (s->count++ - i) * sizeof(struct collateral_item *));
    s->at[i] = NULL;
    return 0;
}

int collateral_set_put(struct collateral_set *s, struct collateral_item *item, uint64_t now_ms, bool *ret_is_new,
                       struct err *err)
{
    const char *name = item->label.name;
    assert(s->refs == 1);
    const struct collateral_item *held = collateral_set_find(s, bytes_str(name));
    if (held != NULL && is_newer(&held->label, &item->label))
        return err_set(err, ERR_STALE, "a newer %s is here", name);
    if (held == NULL && s->count == COLLATERAL_SET_NAMES_MAX)
        return err_set(err, ERR_FULL, "no room for %s: a node knows at most %u names", name, COLLATERAL_SET_NAMES_MAX);
    bool is_new = collateral_set_lacks(s, &item->label);
    if (is_new) {
        size_t i = collateral_set_after(s, bytes_str(name)) - (held != NULL);
        TRY(make_room(s, item, held, now_ms, err));
        if (held == NULL)
            TRY(open_gap(s, i, err));
        item->refs++;
        replace(s, i, item);
    }
    *ret_is_new = is_new;
    return 0;
}
