/* heap: what this process frees goes back to the kernel. glibc would keep it, and grow for hours without a leak.
 *
 * Whenever an mmapped piece is freed, glibc keeps pieces up to that size (at most 32 MiB) in its heap from then on, and
 * twice as much at the heap's end. LMDB allocates 2 MiB for each transaction inside another, so after the first group
 * of entries a peer's records (up to 512 KiB) come from the heap and leave holes between what stays. Source:
 * mallopt(3), M_MMAP_THRESHOLD.
 * With another C library, these functions do nothing. */
#ifndef ENFILADE_BASE_HEAP_H
#define ENFILADE_BASE_HEAP_H

#define HEAP_PIECE (64u * 1024u)  /* from this size on each piece is a mapping of its own, and gone when it is freed */
#define HEAP_SLACK (128u * 1024u) /* that may stay free at the heap's end */
#define HEAP_TRANSFER (8u * 1024u * 1024u) /* replaces both during a transfer */
#define HEAP_ARENAS 2                      /* instead of one for each thread, each with holes of its own */

void heap_setup(void); /* once, before there are threads */
void heap_trim(void);  /* pages that nobody uses, in its midst too: 0.1 to 0.3 ms of the loop, every ten seconds */
/* Keeps freed memory until the next heap_trim. Call it for a transfer in large chunks, each of which passes through
 * several buffers: mapping those again for each chunk would take most of the time. */
void heap_expect_transfer(void);

#endif
