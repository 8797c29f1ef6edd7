/* cleanup: releases a local variable when its block ends, so that a function can return early.
 *
 *     CLEANUP(buf_done) struct buf text;
 *     buf_init(&text, TEXT_MAX);
 *
 *     TRY(write_rows(&text, rows, err));
 *     return file_write(path, buf_view(&text), 0644, err);
 *
 * Initialise the variable before the first `return` that follows it, and do not jump past it with `goto`.
 *
 * The release runs at the end of the block. So give a secret, a lock or an object in an HSM a block or a function that
 * ends when it is no longer needed. */
#ifndef ENFILADE_BASE_CLEANUP_H
#define ENFILADE_BASE_CLEANUP_H

#include <stddef.h>

/* For a struct. `done` takes its address. */
#define CLEANUP(done) __attribute__((cleanup(done)))

/* For a pointer. `release` takes the pointer, and is not called for NULL. Define it once, beside the type if
 * several files need it. common/crypto/openssl_cleanup.h has OpenSSL's types, and jansson has its own json_auto_t.
 *
 *     DEFINE_CLEANUP_POINTER(X509, X509_free)
 *     ...
 *     CLEANUP_POINTER(X509_free) X509 *leaf = d2i_X509(NULL, &p, len);
 *
 * Do not use it with free() itself. The static analyser does not know the attribute, and reports a leak. */
#define CLEANUP_POINTER(release) CLEANUP(release##_at)
/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot be put in parentheses */
#define DEFINE_CLEANUP_POINTER(type, release)                                                                          \
    static inline void release##_at(type **pointer)                                                                    \
    {                                                                                                                  \
        if (*pointer != NULL)                                                                                          \
            release(*pointer);                                                                                         \
    }
/* NOLINTEND(bugprone-macro-parentheses) */

#endif
