/* count_handshakes: preloaded into a workload, it appends a line to the file $ENFILADE_TALLY for each new TLS
 * connection, each message sent and each certificate signature verified. */
#include <dlfcn.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* ret_real: a pointer to a function's pointer. */
static void count(const char *function, void *ret_real)
{
    const char *path = getenv("ENFILADE_TALLY");
    int fd = path != NULL ? open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (fd < 0 || dprintf(fd, "%s\n", function) < 0 || close(fd) != 0)
        abort();
    *(void **)ret_real = dlsym(RTLD_NEXT, function);
}

SSL *SSL_new(SSL_CTX *ctx)
{
    SSL *(*real)(SSL_CTX *);
    count(__func__, &real);
    return real(ctx);
}

int SSL_write_ex(SSL *s, const void *buf, size_t num, size_t *written)
{
    int (*real)(SSL *, const void *, size_t, size_t *);
    count(__func__, &real);
    return real(s, buf, num, written);
}

int X509_verify(X509 *a, EVP_PKEY *r)
{
    int (*real)(X509 *, EVP_PKEY *);
    count(__func__, &real);
    return real(a, r);
}
