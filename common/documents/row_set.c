/* row_set: a hash table with open addressing. The hash function needs no secret key, because only signed data is
 * inserted. */
#include "common/documents/row_set.h"
#include "common/base/minmax.h"
#include <stdlib.h>
#include <string.h>

#define FIRST_SIZE 1024u
#define GOLDEN 0x9e3779b97f4a7c15u /* 2^64 / φ: Fibonacci hashing */

static size_t hash_of(struct bytes value)
{
    uint64_t hash = 0;
    for (size_t at = 0; at < value.len; at += sizeof(hash)) {
        uint64_t word = 0;
        memcpy(&word, value.p + at, min_size(value.len - at, sizeof(word)));
        hash = (hash ^ word) * GOLDEN;
        hash ^= hash >> 32;
    }
    return (size_t)(hash * GOLDEN >> 32);
}

/* Returns the slot that holds the row with this value, or the empty slot where it would go. */
static const struct part_row **slot_of(const struct row_set *s, struct bytes value)
{
    size_t i = hash_of(value) & (s->size - 1);
    while (s->slots[i] != NULL && bytes_compare(part_row_value(s->slots[i], s->column), value) != 0)
        i = (i + 1) & (s->size - 1);
    return &s->slots[i];
}

static int grow(struct row_set *s)
{
    struct row_set larger = {.column = s->column, .count = s->count, .size = s->size > 0 ? 2 * s->size : FIRST_SIZE};
    larger.slots = calloc(larger.size, sizeof(*larger.slots));
    if (larger.slots == NULL)
        return ERR_NOMEM;

    for (size_t i = 0; i < s->size; i++)
        if (s->slots[i] != NULL)
            *slot_of(&larger, part_row_value(s->slots[i], s->column)) = s->slots[i];

    free(s->slots);
    *s = larger;
    return 0;
}

int row_set_add(struct row_set *s, const struct part_row *row)
{
    struct bytes value = part_row_value(row, s->column);
    if (value.len == 0)
        return 0;
    if (2 * s->count >= s->size)
        TRY(grow(s));

    const struct part_row **slot = slot_of(s, value);
    if (*slot != NULL)
        return ERR_EQUIVOCATION;
    *slot = row;
    s->count++;
    return 0;
}

const struct part_row *row_set_find(const struct row_set *s, struct bytes value)
{
    return s->count > 0 && value.len > 0 ? *slot_of(s, value) : NULL;
}

void row_set_done(struct row_set *s)
{
    free(s->slots);
}
