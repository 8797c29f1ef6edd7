/* heap: glibc's allocator told what a process that runs for months needs.
 *
 * Two arenas take 0.5 MB less than one for each thread; with a single one the loop and the
 * workers would wait for each other. The soak test fails without these settings and the periodic trim. */
#include "common/base/heap.h"
#include <stdlib.h> /* defines __GLIBC__ */

#ifdef __GLIBC__
#include <malloc.h>

/* Naming a threshold also ends its growing by itself. */
static void set_thresholds(int piece_len, int slack_len)
{
    (void)mallopt(M_MMAP_THRESHOLD, piece_len);
    (void)mallopt(M_TRIM_THRESHOLD, slack_len);
}

void heap_setup(void)
{
    set_thresholds(HEAP_PIECE, HEAP_SLACK);
    (void)mallopt(M_ARENA_MAX, HEAP_ARENAS);
}

void heap_trim(void)
{
    set_thresholds(HEAP_PIECE, HEAP_SLACK);
    (void)malloc_trim(0);
}

void heap_expect_transfer(void)
{
    set_thresholds(HEAP_TRANSFER, HEAP_TRANSFER);
}
#else
void heap_setup(void)
{
}

void heap_trim(void)
{
}

void heap_expect_transfer(void)
{
}
#endif
