/* no_openssl_config: keeps the archive's OpenSSL from reading a configuration that was written for another OpenSSL.
 *
 * The host's file may name providers that this one cannot load, and OPENSSL_CONF is for the program that `run` starts.
 * This is the first use of OpenSSL, so it must also do the job of common/base/openssl_exit.h.
 */
#include <openssl/crypto.h>

__attribute__((constructor)) static void ignore_config(void)
{
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL);
}
