/* wiped_heap: puts small blocks into OpenSSL's secure heap, and gives each large one locked pages of its own. */
#include "common/http/wiped_heap.h"
#include "common/base/minmax.h"
#include "common/base/secret.h"
#include <openssl/crypto.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define SMALL_BLOCK_MAX 8192u
#define DOUBLED_MAX ((size_t)256 * 1024)
/* If this much can be locked beside the heap for secrets, that heap has its full size. */
#define PAGES_MIN ((size_t)3 * 1024 * 1024)
#define STACK_BYTES ((size_t)128 * 1024)

enum place { IN_MALLOC, IN_SECURE_HEAP, IN_OWN_PAGES };

struct block {
    size_t size; /* with this header */
    enum place place;
    _Alignas(max_align_t) uint8_t bytes[];
};

static atomic_bool locks, may_use_malloc = true;
static atomic_size_t small_bytes, page_bytes;
static _Thread_local size_t failure_count;

/* ---- locked memory */

static struct block *in_secure_heap(size_t size)
{
    if (size > SMALL_BLOCK_MAX || small_bytes >= WIPED_HEAP_SMALL_MAX)
        return NULL;

    struct block *b = OPENSSL_secure_zalloc(size);
    if (b != NULL)
        small_bytes += OPENSSL_secure_actual_size(b);
    return b;
}

static size_t rounded_to_pages(size_t size)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    return (size + page - 1) / page * page;
}

/* Locking maps all pages at once, which is cheaper than a fault for each. Wiping would touch them anyway. */
static struct block *in_own_pages(size_t size)
{
    if (page_bytes + rounded_to_pages(size) > WIPED_HEAP_PAGES_MAX)
        return NULL;

    void *p = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED)
        return NULL;
    if (madvise(p, size, MADV_DONTDUMP) != 0 || mlock2(p, size, 0) != 0) {
        (void)munmap(p, size);
        return NULL;
    }

    page_bytes += rounded_to_pages(size);
    return p;
}

/* The lower half stays unlocked, because a stack whose end is locked cannot grow once the limit is reached. */
static __attribute__((noinline)) bool lock_stack(void)
{
    uint8_t stack[2 * STACK_BYTES];
    wipe(stack, sizeof(stack)); /* makes the kernel map it */
    return mlock2(stack + STACK_BYTES, STACK_BYTES, 0) == 0;
}

bool wiped_heap_lock(bool may_swap)
{
    struct block *trial = in_own_pages(PAGES_MIN);
    if (trial == NULL)
        return false;
    (void)munmap(trial, PAGES_MIN);
    page_bytes -= PAGES_MIN;

    if (!CRYPTO_secure_malloc_initialized() || !lock_stack())
        return false;

    locks = true;
    may_use_malloc = may_swap;
    return true;
}

/* ---- blocks */

static void *place(struct block *b, size_t size, enum place where)
{
    if (b == NULL)
        return NULL;

    b->size = size;
    b->place = where;
    return b->bytes;
}

static struct block *block_of(void *p)
{
    return (struct block *)((uint8_t *)p - offsetof(struct block, bytes));
}

void *wiped_heap_alloc(size_t len)
{
    const size_t size = sizeof(struct block) + len;
    const bool fits = len <= WIPED_HEAP_PAGES_MAX;
    void *p = NULL;
    if (fits && locks)
        p = place(in_secure_heap(size), size, IN_SECURE_HEAP);
    if (p == NULL && fits && locks)
        p = place(in_own_pages(size), size, IN_OWN_PAGES);
    if (p == NULL && fits && may_use_malloc)
        p = place(calloc(1, size), size, IN_MALLOC);

    failure_count += p == NULL;
    return p;
}

void wiped_heap_free(void *p)
{
    if (p == NULL)
        return;

    struct block *b = block_of(p);
    const size_t size = b->size;
    const enum place where = b->place;
    wipe(b, size);

    if (where == IN_SECURE_HEAP) {
        small_bytes -= OPENSSL_secure_actual_size(b);
        OPENSSL_secure_free(b);
    } else if (where == IN_OWN_PAGES) {
        (void)munmap(b, size);
        page_bytes -= rounded_to_pages(size);
    } else {
        free(b);
    }
}

void *wiped_heap_realloc(void *p, size_t len)
{
    void *moved = wiped_heap_alloc(len);
    if (moved == NULL || p == NULL)
        return moved;

    const size_t old_len = block_of(p)->size - sizeof(struct block);
    memcpy(moved, p, min_size(old_len, len));
    wiped_heap_free(p);
    return moved;
}

size_t wiped_heap_failure_count(void)
{
    return failure_count;
}

int wiped_buf_put(struct wiped_buf *b, struct bytes data)
{
    const size_t len = b->len + data.len;
    if (data.len == 0)
        return 0;

    if (len > b->room) {
        /* Unused room counts against the limit of locked memory, under which the largest batch must still fit. */
        const size_t room = (size_t)max_u64(len, b->room + (b->room < DOUBLED_MAX ? b->room : b->room / 4));
        uint8_t *grown = wiped_heap_realloc(b->p, room);
        if (grown == NULL)
            return ERR_NOMEM;
        b->p = grown;
        b->room = room;
    }

    memcpy(b->p + b->len, data.p, data.len);
    b->len = len;
    return 0;
}
