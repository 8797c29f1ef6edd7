/* secret: memory for keys, shares, tags and secrets: locked, excluded from dumps, wiped on free.
 *
 * Backed by one of the heaps of locked_heap.h (mlock, MADV_DONTDUMP). There is no print; equality is constant time;
 * secret_borrow() is the one door to the bytes, so that a review can grep for it. */
#ifndef ENFILADE_BASE_SECRET_H
#define ENFILADE_BASE_SECRET_H

#include "common/base/bytes.h"
#include "common/base/cleanup.h"

#define SECRET_MAX (256u * 1024u) /* bytes of one secret */
#define SECRET_HEAP_BYTES (4u * 1024u * 1024u)
#define SECRET_HEAP_BYTES_MIN (32u * 1024u) /* the keys of a handle's walks */

struct secret; /* opaque: owns its bytes */

/* Before any key exists in a process, by any thread and as often as one likes: secret_heap and secret_forbid, with the
 * usual size and nothing allowed. */
MUST_CHECK int secret_setup(struct err *err);
/* The same for a process that only opens secrets, which can do with a smaller heap. */
MUST_CHECK int secret_setup_workload(struct err *err);
/* The first choice holds. Without one before secret_heap, the heap is OpenSSL's. */
struct locked_heap;
void secret_choose_heap(const struct locked_heap *wanted);
/* From now on, the process continues if memory cannot be locked. Only its user may ask for that. */
void secret_allow_swap(void);
/* The first call makes the heap. `bytes` is a power of two, or 0 for the usual size if that can be locked, and
 * otherwise half of the limit. A forked child inherits it without its lock, and gets that by
 * calling again. ERR_INTERNAL when the memory cannot be locked, unless may_swap: says which limit to raise. */
MUST_CHECK int secret_heap(size_t bytes, bool may_swap, struct err *err);
size_t secret_heap_size(void); /* 0 before the first secret_heap */
/* Core dumps (RLIMIT_CORE 0), and unless may_trace also ptrace (PR_SET_DUMPABLE 0). ERR_INTERNAL. */
MUST_CHECK int secret_forbid(bool may_trace, struct err *err);

/* For one that is kept long: over a page it gets locked pages of its own, so that the heap stays free for keys.
 * ERR_NOMEM: the limit of locked memory is reached. ERR_TOO_LONG. */
MUST_CHECK int secret_new_apart(size_t len, struct secret **ret_secret);
/* Like secret_new_apart, for a text that holds many secrets: the length may exceed SECRET_MAX. */
#define SECRET_LONG_MAX ((size_t)128 * 1024 * 1024)
MUST_CHECK int secret_new_long(size_t len, struct secret **ret_secret);
MUST_CHECK int secret_new(size_t len, struct secret **ret_secret);         /* zeroed; ERR_NOMEM, ERR_TOO_LONG */
MUST_CHECK int secret_copy(struct bytes from, struct secret **ret_secret); /* the caller wipes `from` */
MUST_CHECK int secret_random(size_t len, struct secret **ret_secret);      /* RAND_priv_bytes */
void secret_free(struct secret *s);                                        /* wipes; NULL is fine */
DEFINE_CLEANUP_POINTER(struct secret, secret_free)
/* Reports that secret_new or secret_new_apart has failed for this length. Returns ERR_NOMEM. */
int secret_fault(size_t len, struct err *err);
/* The end of a message about locked memory. Its argument is secret_swap_option(). */
#define SECRET_OR_SWAP ", or accept that secrets may be swapped out (%s)"
const char *secret_swap_option(void);
/* A block of the heap for working on secrets, or NULL. Freeing wipes, and also accepts a result of OPENSSL_malloc. */
void *secret_scratch_new(size_t bytes);
void secret_scratch_free(void *p, size_t bytes);
size_t secret_len(const struct secret *s);
struct bytes secret_borrow(const struct secret *s); /* a view; must not outlive s */
uint8_t *secret_write(struct secret *s);            /* the same door, for filling it */
bool secret_equal(const struct secret *a, const struct secret *b);
void wipe(void *p, size_t len); /* for stack copies */

#endif
