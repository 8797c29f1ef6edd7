/* locked_heap: the two heaps in which secret.h can keep short secrets.
 *
 * Both have a fixed size and guard pages, and are excluded from dumps. Any thread may allocate and free. */
#ifndef ENFILADE_BASE_LOCKED_HEAP_H
#define ENFILADE_BASE_LOCKED_HEAP_H

#include <stddef.h>

struct locked_heap {
    bool (*start)(size_t bytes); /* called once; returns whether it has also locked the heap */
    bool (*is_started)(void);
    bool (*lock)(void);
    void *(*alloc)(size_t bytes);        /* zeroed; NULL if the heap is full */
    void (*free)(void *p, size_t bytes); /* wipes; also accepts a result of OPENSSL_malloc */
    size_t (*used_bytes)(void);
    const char *swap_option; /* for messages: how the user allows swapping */
};

/* OpenSSL's secure heap, for our own programs. It also locks OpenSSL's private keys and random generators. But all
 * users of OpenSSL in the process then allocate from it, and fail when it is full. */
extern const struct locked_heap locked_heap_openssl;
/* A heap that OpenSSL does not know, for the library inside somebody else's program. */
extern const struct locked_heap locked_heap_private;

#endif
