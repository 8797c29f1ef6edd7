/* arena: owns many allocations so that one call can free them all.
 *
 * A zeroed struct is an empty arena without a limit. Only one thread may use an arena at a time. */
#ifndef ENFILADE_BASE_ARENA_H
#define ENFILADE_BASE_ARENA_H

#include <stddef.h>

struct arena_block;
struct arena {
    struct arena_block *first;
    size_t used; /* bytes, including the header of each block */
    size_t max;  /* the limit for `used`; 0 means no limit */
};

/* Returns zeroed memory that is aligned for any type. Returns NULL if memory runs out, if the arena would exceed its
 * limit, or if count * size overflows, so both numbers may come from untrusted input. */
void *arena_alloc(struct arena *a, size_t count, size_t size);
/* Frees one allocation early. `data` is NULL or a result of arena_alloc on the same arena. */
void arena_free(struct arena *a, void *data);
/* Frees all allocations. The arena is empty afterwards and keeps its limit. */
void arena_done(struct arena *a);

#endif
