/* wiped_heap: asks malloc for the size of a block, so that it needs no header of its own. */
#include "orchestrator/bridge/wiped_heap.h"
#include "common/base/secret.h"
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

void wiped_heap_free(void *p)
{
    if (p != NULL)
        wipe(p, malloc_usable_size(p));
    free(p);
}

void *wiped_heap_realloc(void *p, size_t len)
{
    void *moved = malloc(len > 0 ? len : 1);
    if (moved == NULL || p == NULL)
        return moved;
    size_t old_len = malloc_usable_size(p);
    memcpy(moved, p, old_len < len ? old_len : len);
    wiped_heap_free(p);
    return moved;
}
