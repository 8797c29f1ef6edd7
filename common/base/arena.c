/* arena: keeps its allocations in a doubly linked list. */
#include "common/base/arena.h"
#include <stdint.h>
#include <stdlib.h>

struct arena_block {
    struct arena_block *prev, *next;
    size_t size; /* including this header */
    alignas(max_align_t) uint8_t data[];
};

void *arena_alloc(struct arena *a, size_t count, size_t size)
{
    if (size != 0 && count > (SIZE_MAX - sizeof(struct arena_block)) / size)
        return NULL;
    size_t total = sizeof(struct arena_block) + count * size;
    if (a->max != 0 && total > a->max - a->used)
        return NULL;

    struct arena_block *b = calloc(1, total);
    if (b == NULL)
        return NULL;

    b->size = total;
    b->next = a->first;
    if (b->next != NULL)
        b->next->prev = b;
    a->first = b;
    a->used += total;
    return b->data;
}

void arena_free(struct arena *a, void *data)
{
    if (data == NULL)
        return;

    struct arena_block *b = (void *)((uint8_t *)data - offsetof(struct arena_block, data));
    if (b->next != NULL)
        b->next->prev = b->prev;
    if (b->prev != NULL)
        b->prev->next = b->next;
    else
        a->first = b->next;

    a->used -= b->size;
    free(b);
}

void arena_done(struct arena *a)
{
    while (a->first != NULL) {
        struct arena_block *next = a->first->next;
        free(a->first);
        a->first = next;
    }
    a->used = 0;
}
