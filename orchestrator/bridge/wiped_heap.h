/* wiped_heap: an allocator that wipes what it frees, for buffers and parsers through which plaintexts pass. */
#ifndef ENFILADE_BRIDGE_WIPED_HEAP_H
#define ENFILADE_BRIDGE_WIPED_HEAP_H

#include <stddef.h>

/* p comes from malloc, or is NULL. */
void wiped_heap_free(void *p);
void *wiped_heap_realloc(void *p, size_t len);

#endif
