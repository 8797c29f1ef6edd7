/* wiped_heap: an allocator for the buffers and parsers through which plaintexts pass. It wipes what it frees.
 *
 * The blocks come from malloc until wiped_heap_lock is called. After that, they are locked and excluded from core
 * dumps, and an allocation fails if no locked memory is left. Any thread may allocate and free. */
#ifndef ENFILADE_HTTP_WIPED_HEAP_H
#define ENFILADE_HTTP_WIPED_HEAP_H

#include "common/base/bytes.h"

#define WIPED_HEAP_SMALL_MAX ((size_t)2 * 1024 * 1024)  /* bytes of small blocks: half of the heap for secrets */
#define WIPED_HEAP_PAGES_MAX ((size_t)32 * 1024 * 1024) /* bytes of all other blocks, if the limit allows as much */
#define WIPED_HEAP_ADVICE "raise the limit of locked memory (LimitMEMLOCK= in systemd, ulimit -l)"
#define WIPED_HEAP_FULL_ADVICE "send fewer or smaller requests at once, or " WIPED_HEAP_ADVICE " if it is below 40 MiB"

/* Call it once the heap for secrets exists (secret.h). It also locks the part of the stack that the calling function
 * uses for its further calls. With may_swap, a block that cannot be locked comes from malloc. Returns false, and
 * changes nothing, if the limit of locked memory is too low. The usual limit of 8 MiB is enough. */
MUST_CHECK bool wiped_heap_lock(bool may_swap);

void *wiped_heap_alloc(size_t len);            /* zeroed; NULL if there is no room */
void *wiped_heap_realloc(void *p, size_t len); /* p may be NULL; it stays valid if the result is NULL */
void wiped_heap_free(void *p);                 /* p comes from this heap, or is NULL */
/* Counts this thread's failed allocations. Some parsers report them like malformed input. */
size_t wiped_heap_failure_count(void);

struct wiped_buf { /* zeroed: empty. The owner bounds its length, and frees p with wiped_heap_free. */
    uint8_t *p;
    size_t len, room;
};
MUST_CHECK int wiped_buf_put(struct wiped_buf *b, struct bytes data); /* appends; ERR_NOMEM */

#endif
