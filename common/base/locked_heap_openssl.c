/* locked_heap_openssl: OpenSSL's secure heap. */
#include "common/base/locked_heap.h"
#include <openssl/crypto.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

#define BLOCK_MIN 32u

/* Where the memory cannot be locked there is a heap all the same, which can be swapped out. */
static bool start(size_t bytes)
{
    return !CRYPTO_secure_malloc_initialized() && CRYPTO_secure_malloc_init(bytes, BLOCK_MIN) == 1;
}

static bool is_started(void)
{
    return CRYPTO_secure_malloc_initialized() != 0;
}

/* OpenSSL does not say where its heap is, but it says of any address whether it is inside. */
static bool lock_heap(void)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    uint8_t *inside = OPENSSL_secure_malloc(1);
    bool ok = inside != NULL && CRYPTO_secure_allocated(inside);
    if (ok) {
        uint8_t *from = inside - (uintptr_t)inside % page, *to = from + page;
        while (CRYPTO_secure_allocated(from - page))
            from -= page;
        while (CRYPTO_secure_allocated(to))
            to += page;
        ok = mlock2(from, (size_t)(to - from), MLOCK_ONFAULT) == 0;
    }
    OPENSSL_secure_free(inside);
    return ok;
}

static void *allocate(size_t bytes)
{
    return OPENSSL_secure_zalloc(bytes);
}

static void release(void *p, size_t bytes)
{
    OPENSSL_secure_clear_free(p, bytes);
}

const struct locked_heap locked_heap_openssl = {
    .start = start,
    .is_started = is_started,
    .lock = lock_heap,
    .alloc = allocate,
    .free = release,
    .used_bytes = CRYPTO_secure_used,
    .swap_option = "--allow-swap, or ENF_ALLOW_SWAP in a program",
};
