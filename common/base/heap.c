/* heap: glibc's allocator told what a process that runs for months needs.
 *
 * Two arenas take 0.5 MB less than one for each thread; with a single one the loop and the
 * workers would wait for each other. The soak test fails without these settings and the periodic trim. */
#include "common/base/heap.h"
#include <stdlib.h> /* defines __GLIBC__ */

#ifdef __GLIBC__
#include <malloc.h>

/* Naming a threshold also ends its growing by itself. */
void heap_setup(void)
{
    (void)mallopt(M_MMAP_THRESHOLD, HEAP_PIECE);
    (void)mallopt(M_TRIM_THRESHOLD, HEAP_SLACK);
    (void)mallopt(M_ARENA_MAX, HEAP_ARENAS);
}

void heap_trim(void)
{
    (void)malloc_trim(0);
}
#else
void heap_setup(void)
{
}

void heap_trim(void)
{
}
#endif
