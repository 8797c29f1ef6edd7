/* collateral_set: keeps reference-counted items in an array that is sorted by name. */
#include "common/collateral/collateral_set.h"
#include "common/base/prefix.h"
#include "common/evidence/issuer_keys.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct collateral_set {
    struct collateral_item **at;
    size_t count, capacity, bytes, refs;
    uint8_t digest[HASH_LEN];
};

/* ---- items */

static struct bytes copy_to(uint8_t **dest, struct bytes from)
{
    struct bytes copy = BYTES(*dest, from.len);
    if (from.len > 0)
        memcpy(*dest, from.p, from.len);
    *dest += from.len;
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

    /* One allocation holds the item, its list of parts, and their bytes. */
    struct collateral_item *item = malloc(sizeof(*item) + count * sizeof(item->parts[0]) + size);
    if (item == NULL)
        return err_nomem(err);

    uint8_t *dest = (uint8_t *)(item->parts + count);
    *item = (struct collateral_item){.label = *label, .size = size, .refs = 1};
    item->piece = (struct msg_piece){copy_to(&dest, piece->format), {item->parts, count}};
    for (size_t i = 0; i < count; i++) {
        item->parts[i].name = copy_to(&dest, piece->parts.at[i].name);
        item->parts[i].data = copy_to(&dest, piece->parts.at[i].data);
    }

    *ret = item;
    return 0;
}

void collateral_item_unref(struct collateral_item *item)
{
    if (item == NULL)
        return;

    item->refs--;
    if (item->refs == 0)
        free(item);
}

/* ---- creating and freeing */

int collateral_set_copy(const struct collateral_set *s, struct collateral_set **ret)
{
    size_t count = collateral_set_count(s), capacity = count + COLLATERAL_BATCH_MAX;
    struct collateral_set *copy = malloc(sizeof(*copy));
    struct collateral_item **at = calloc(capacity, sizeof(struct collateral_item *));
    if (copy == NULL || at == NULL) {
        free(copy);
        free(at);
        return ERR_NOMEM;
    }

    *copy = (struct collateral_set){.at = at, .count = count, .capacity = capacity, .refs = 1};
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
    if (s == NULL)
        return;

    s->refs--;
    if (s->refs > 0)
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
    return (struct collateral){.find = find_piece, .arg = s};
}

/* ---- changing */

static bool is_newer(const struct collateral_label *a, const struct collateral_label *b)
{
    if (a->serial != b->serial)
        return a->serial > b->serial;
    return a->issued_ms != b->issued_ms ? a->issued_ms > b->issued_ms : a->expires_ms > b->expires_ms;
}

/* An item whose data was dropped as expired may be added again, because the clock may have been wrong. */
bool collateral_set_lacks(const struct collateral_set *s, const struct collateral_label *label)
{
    const struct collateral_item *held = collateral_set_find(s, bytes_str(label->name));
    return held == NULL || is_newer(label, &held->label) || (held->size == 0 && !is_newer(&held->label, label));
}

/* XORs the item's hash into the digest, which adds or removes it. */
static void toggle_digest(struct collateral_set *s, const struct collateral_item *item)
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
        toggle_digest(s, s->at[i]);
        s->bytes -= s->at[i]->size;
        collateral_item_unref(s->at[i]);
    }

    toggle_digest(s, item);
    s->bytes += item->size;
    s->at[i] = item;
}

static int drop_expired_until_it_fits(struct collateral_set *s, const struct collateral_item *item,
                                      const struct collateral_item *held, uint64_t now_ms, struct err *err)
{
    static const struct msg_piece nothing;
    size_t limit = COLLATERAL_SET_BYTES_MAX - item->size + (held != NULL ? held->size : 0);
    for (size_t i = 0; i < s->count && s->bytes > limit; i++) {
        struct collateral_item *label_only = NULL;
        if (s->at[i] == held || s->at[i]->size == 0 || s->at[i]->label.expires_ms > now_ms)
            continue;
        TRY(collateral_item_new(&s->at[i]->label, &nothing, &label_only, err));
        replace(s, i, label_only);
    }

    if (s->bytes > limit)
        return err_set(err, ERR_FULL,
                       "no space for %s: unexpired collateral has reached the limit of %zu MiB; import only what your "
                       "machines need",
                       item->label.name, COLLATERAL_SET_BYTES_MAX >> 20);
    return 0;
}

static int open_gap(struct collateral_set *s, size_t i, struct err *err)
{
    if (s->count == s->capacity) {
        struct collateral_item **at = reallocarray(s->at, 2 * s->capacity, sizeof(struct collateral_item *));
        if (at == NULL)
            return err_nomem(err);
        s->at = at;
        s->capacity *= 2;
    }

    memmove(s->at + i + 1, s->at + i, (s->count - i) * sizeof(struct collateral_item *));
    s->at[i] = NULL;
    s->count++;
    return 0;
}

/* Frees the name of the item that expired first. Issuer keys stay, because an older set of them may expire later. */
static bool forget_expired(struct collateral_set *s, uint64_t now_ms)
{
    size_t oldest = s->count;
    uint64_t before_ms = now_ms;
    for (size_t i = 0; i < s->count; i++) {
        const struct collateral_label *label = &s->at[i]->label;
        if (label->expires_ms < before_ms && !str_starts_with(label->name, ISSUER_KEYS_PREFIX)) {
            oldest = i;
            before_ms = label->expires_ms;
        }
    }

    if (oldest == s->count)
        return false;
    collateral_set_remove(s, oldest);
    return true;
}

int collateral_set_put(struct collateral_set *s, struct collateral_item *item, uint64_t now_ms, bool *ret_is_new,
                       struct err *err)
{
    assert(s->refs == 1);
    const char *name = item->label.name;

    /* An older item could bring back a CRL or a TCB level that the vendor has replaced. */
    const struct collateral_item *held = collateral_set_find(s, bytes_str(name));
    if (held != NULL && is_newer(&held->label, &item->label))
        return err_set(err, ERR_STALE, "a newer %s is already stored", name);

    if (held == NULL && s->count == COLLATERAL_SET_NAMES_MAX) {
        bool has_room = item->label.expires_ms > now_ms && forget_expired(s, now_ms);
        if (!has_room)
            return err_set(err, ERR_FULL, "no space for %s: a node stores at most %u names", name,
                           COLLATERAL_SET_NAMES_MAX);
    }

    bool is_new = collateral_set_lacks(s, &item->label);
    if (is_new) {
        size_t i = collateral_set_after(s, bytes_str(name)) - (held != NULL);
        TRY(drop_expired_until_it_fits(s, item, held, now_ms, err));
        if (held == NULL)
            TRY(open_gap(s, i, err));
        item->refs++;
        replace(s, i, item);
    }
    *ret_is_new = is_new;
    return 0;
}

void collateral_set_remove(struct collateral_set *s, size_t index)
{
    assert(s->refs == 1 && index < s->count);
    toggle_digest(s, s->at[index]);
    s->bytes -= s->at[index]->size;
    collateral_item_unref(s->at[index]);

    s->count--;
    memmove(s->at + index, s->at + index + 1, (s->count - index) * sizeof(struct collateral_item *));
}
