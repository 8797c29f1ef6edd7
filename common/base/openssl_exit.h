/* openssl_exit: keeps OpenSSL from freeing its state when the process exits. */
#ifndef ENFILADE_COMMON_BASE_OPENSSL_EXIT_H
#define ENFILADE_COMMON_BASE_OPENSSL_EXIT_H

#include <openssl/crypto.h>

/* A thread that was abandoned in a slow driver may use OpenSSL at any time. This has no effect once the process has
 * used OpenSSL. If it fails, the next use of OpenSSL fails too. */
static inline void openssl_exit_keep_state(void)
{
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
}

#endif
