/* locked_heap_private: allocates the first run of free units in one mapping. Free units contain only zeros. */
#include "common/base/locked_heap.h"
#include <errno.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define UNIT_BYTES 32u

enum { UNIT_FREE, UNIT_USED };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* for the contents of `states` */
static uint8_t *_Atomic memory;                           /* set last, when the heap is ready */
static uint8_t *states;                                   /* [unit_count] */
static size_t unit_count;
static atomic_size_t used_count;

static void take_mutex(void)
{
    (void)pthread_mutex_lock(&mutex);
}

static void give_mutex(void)
{
    (void)pthread_mutex_unlock(&mutex);
}

/* ---- the mapping */

static bool is_started(void)
{
    return memory != NULL;
}

static bool lock_heap(void)
{
    if (!is_started())
        return false;

    const size_t bytes = unit_count * UNIT_BYTES;
    if (mlock2(memory, bytes, MLOCK_ONFAULT) == 0)
        return true;
    return (errno == ENOSYS || errno == EINVAL) && mlock(memory, bytes) == 0; /* valgrind has no mlock2 */
}

static uint8_t *map_between_guard_pages(size_t bytes)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    uint8_t *p = mmap(NULL, bytes + 2 * page, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED)
        return NULL;
    if (mprotect(p + page, bytes, PROT_READ | PROT_WRITE) != 0) {
        (void)munmap(p, bytes + 2 * page);
        return NULL;
    }

    (void)madvise(p + page, bytes, MADV_DONTDUMP); /* a library OS without core dumps may lack this */
    return p + page;
}

static bool start(size_t bytes)
{
    unit_count = bytes / UNIT_BYTES;
    states = calloc(unit_count, 1);

    /* The program may fork while another of its threads frees a secret. */
    if (states != NULL && pthread_atfork(take_mutex, give_mutex, give_mutex) == 0)
        memory = map_between_guard_pages(bytes);
    return lock_heap();
}

/* ---- blocks */

static size_t units_for(size_t bytes)
{
    return bytes == 0 ? 1 : (bytes - 1) / UNIT_BYTES + 1;
}

static uint8_t *find_free_run(size_t count)
{
    const uint8_t *end = states + unit_count;
    uint8_t *run = memchr(states, UNIT_FREE, unit_count);
    while (run != NULL && count <= (size_t)(end - run)) {
        uint8_t *used = memchr(run, UNIT_USED, count);
        if (used == NULL)
            return run;
        run = memchr(used, UNIT_FREE, (size_t)(end - used));
    }
    return NULL;
}

static void *allocate(size_t bytes)
{
    if (!is_started())
        return NULL;

    const size_t count = units_for(bytes);
    take_mutex();
    uint8_t *run = find_free_run(count);
    if (run != NULL) {
        memset(run, UNIT_USED, count);
        used_count += count;
    }
    give_mutex();

    return run != NULL ? memory + (size_t)(run - states) * UNIT_BYTES : NULL;
}

static void release(void *p, size_t bytes)
{
    if (!is_started() || (uintptr_t)p - (uintptr_t)memory >= unit_count * UNIT_BYTES) {
        OPENSSL_secure_clear_free(p, bytes);
        return;
    }

    const size_t count = units_for(bytes);
    explicit_bzero(p, count * UNIT_BYTES);

    take_mutex();
    memset(states + (size_t)((uint8_t *)p - memory) / UNIT_BYTES, UNIT_FREE, count);
    used_count -= count;
    give_mutex();
}

static size_t used_bytes(void)
{
    return used_count * UNIT_BYTES;
}

const struct locked_heap locked_heap_private = {
    .start = start,
    .is_started = is_started,
    .lock = lock_heap,
    .alloc = allocate,
    .free = release,
    .used_bytes = used_bytes,
    .swap_option = "set ENFILADE_ALLOW_SWAP=1",
};
