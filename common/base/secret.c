/* secret: locked, undumpable, wiped memory. */
#include "common/base/secret.h"
#include "common/base/locked_heap.h"
#include "common/base/mutant.h"
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#define HEAP_SPARE (384u * 1024u) /* what a walk needs */
#define APART_MIN 4096u
#define SMALL_HEAP_ITEM_MAX 1000u
#define KIB 1024u
#define MIB (1024u * 1024u)

struct secret {
    uint32_t len;
    uint32_t is_mapped;
    uint8_t bytes[];
};

static const struct locked_heap *_Atomic chosen;
static _Atomic size_t heap_bytes;
static _Atomic pid_t locked_in; /* the process in which the heap is locked */
static atomic_bool swaps;

void secret_choose_heap(const struct locked_heap *wanted)
{
    const struct locked_heap *none = NULL;
    (void)atomic_compare_exchange_strong(&chosen, &none, wanted);
}

static const struct locked_heap *heap(void)
{
    const struct locked_heap *h = chosen;
    return h != NULL ? h : &locked_heap_openssl;
}

static void make_heap(void)
{
    secret_choose_heap(&locked_heap_openssl);
    if (heap()->start(heap_bytes))
        locked_in = getpid();
}

static bool can_lock(size_t bytes)
{
    void *p = mmap(NULL, bytes, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    bool ok = p != MAP_FAILED && mlock2(p, bytes, MLOCK_ONFAULT) == 0;
    if (p != MAP_FAILED)
        (void)munmap(p, bytes);
    return ok;
}

/* The whole heap counts towards the limit, even its untouched pages. The other half is left for long secrets. */
static size_t heap_that_fits(void)
{
    size_t bytes = SECRET_HEAP_BYTES;
    if (swaps || can_lock(bytes))
        return bytes;
    while (bytes > SECRET_HEAP_BYTES_MIN && !can_lock(bytes))
        bytes /= 2;
    return bytes > SECRET_HEAP_BYTES_MIN ? bytes / 2 : bytes;
}

void secret_allow_swap(void)
{
    swaps = true;
}

int secret_heap(size_t bytes, bool may_swap, struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    size_t none = 0;
    if (may_swap)
        secret_allow_swap();
    if (heap_bytes == 0)
        (void)atomic_compare_exchange_strong(&heap_bytes, &none, bytes != 0 ? bytes : heap_that_fits());
    (void)pthread_once(&once, make_heap);
    if (locked_in != getpid() && heap()->lock())
        locked_in = getpid();
    if (locked_in == getpid() || (swaps && heap()->is_started()))
        return 0;
    bool is_small = 2 * heap_bytes < MIB;
    char or_swap[128] = "";
    if (bytes == 0)
        (void)snprintf(or_swap, sizeof(or_swap), SECRET_OR_SWAP, secret_swap_option());
    return err_set(err, ERR_INTERNAL,
                   "cannot lock %zu bytes of memory for secrets: raise the limit of locked memory "
                   "(LimitMEMLOCK= in systemd, ulimit -l) to at least %zu %s%s",
                   (size_t)heap_bytes, 2 * heap_bytes / (is_small ? KIB : MIB), is_small ? "KiB" : "MiB", or_swap);
}

size_t secret_heap_size(void)
{
    return heap_bytes;
}

const char *secret_swap_option(void)
{
    return heap()->swap_option;
}

void *secret_scratch_new(size_t bytes)
{
    return heap()->alloc(bytes);
}

void secret_scratch_free(void *p, size_t bytes)
{
    heap()->free(p, bytes);
}

/* The usual limit is enough for any one secret. An export or an import holds many. */
int secret_fault(size_t len, struct err *err)
{
    struct rlimit now;
    const bool is_low = getrlimit(RLIMIT_MEMLOCK, &now) == 0 && now.rlim_cur < 8 * MIB;
    const char *enough = is_low && len <= SECRET_MAX ? "8 MiB" : "unlimited (infinity in systemd)";
    return err_set(err, ERR_NOMEM,
                   "no locked memory is left for %zu bytes of a secret: raise the limit of locked memory "
                   "(LimitMEMLOCK= in systemd, ulimit -l) to %s" SECRET_OR_SWAP,
                   len, enough, secret_swap_option());
}

/* Gramine has no prctl. It has no ptrace and no core dumps either, and the host cannot read an enclave's memory. */
static bool make_undumpable(void)
{
    return prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) == 0 || (errno == ENOSYS && access("/dev/attestation", F_OK) == 0);
}

int secret_forbid(bool may_trace, struct err *err)
{
    struct rlimit none = {0, 0};
    if (setrlimit(RLIMIT_CORE, &none) != 0 || (!may_trace && !mutant("UNDUMPABLE") && !make_undumpable()))
        return err_set(err, ERR_INTERNAL, "cannot disable core dumps: %s", strerror(errno));
    return 0;
}

int secret_setup(struct err *err)
{
    TRY(secret_forbid(false, err));
    return secret_heap(SECRET_HEAP_BYTES, false, err);
}

int secret_setup_workload(struct err *err)
{
    TRY(secret_forbid(false, err));
    return secret_heap(0, false, err);
}

static int new_in_own_pages(size_t len, struct secret **ret_secret)
{
    size_t bytes = sizeof(struct secret) + len;
    struct secret *s = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (s == MAP_FAILED)
        return ERR_NOMEM;
    if (madvise(s, bytes, MADV_DONTDUMP) != 0 || (mlock2(s, bytes, 0) != 0 && !swaps)) {
        (void)munmap(s, bytes);
        return ERR_NOMEM;
    }
    s->len = (uint32_t)len;
    s->is_mapped = true;
    *ret_secret = s;
    return 0;
}

static int new_in_heap(size_t len, struct secret **ret_secret)
{
    struct secret *s = heap()->alloc(sizeof(*s) + len);
    if (s == NULL)
        return ERR_NOMEM;
    s->len = (uint32_t)len;
    *ret_secret = s;
    return 0;
}

int secret_new_apart(size_t len, struct secret **ret_secret)
{
    if (len <= APART_MIN || len > SECRET_MAX)
        return secret_new(len, ret_secret);
    if (new_in_own_pages(len, ret_secret) == 0)
        return 0;
    /* OpenSSL's heap rounds up to a power of two */
    return heap()->used_bytes() + 2 * len + HEAP_SPARE <= heap_bytes ? new_in_heap(len, ret_secret) : ERR_NOMEM;
}

/* A small heap is kept free for keys, which are too short for pages of their own. */
int secret_new(size_t len, struct secret **ret_secret)
{
    bool is_heap_small = heap_bytes != 0 && heap_bytes < HEAP_SPARE;
    if (len > SECRET_MAX)
        return ERR_TOO_LONG;
    if (is_heap_small && len > SMALL_HEAP_ITEM_MAX && new_in_own_pages(len, ret_secret) == 0)
        return 0;
    return new_in_heap(len, ret_secret);
}

int secret_new_long(size_t len, struct secret **ret_secret)
{
    if (len <= SECRET_MAX)
        return secret_new_apart(len, ret_secret);
    return len <= SECRET_LONG_MAX ? new_in_own_pages(len, ret_secret) : ERR_TOO_LONG;
}

int secret_copy(struct bytes from, struct secret **ret_secret)
{
    TRY(secret_new(from.len, ret_secret));
    if (from.len > 0)
        memcpy((*ret_secret)->bytes, from.p, from.len);
    return 0;
}

int secret_random(size_t len, struct secret **ret_secret)
{
    struct secret *s = NULL;
    TRY(secret_new(len, &s));
    if (RAND_priv_bytes(s->bytes, (int)len) != 1) {
        secret_free(s);
        return ERR_INTERNAL;
    }
    *ret_secret = s;
    return 0;
}

void secret_free(struct secret *s)
{
    if (s == NULL)
        return;
    size_t bytes = sizeof(*s) + s->len;
    if (s->is_mapped) {
        wipe(s, bytes);
        (void)munmap(s, bytes);
    } else {
        heap()->free(s, bytes);
    }
}

size_t secret_len(const struct secret *s)
{
    return s->len;
}

struct bytes secret_borrow(const struct secret *s)
{
    return BYTES(s->bytes, s->len);
}

uint8_t *secret_write(struct secret *s)
{
    return s->bytes;
}

bool secret_equal(const struct secret *a, const struct secret *b)
{
    return a->len == b->len && CRYPTO_memcmp(a->bytes, b->bytes, a->len) == 0;
}

void wipe(void *p, size_t len)
{
    OPENSSL_cleanse(p, len);
}
