/* tls_connect: new mutual TLS connections to a node or to nginx, one after the other, shaking hands as a workload does.
 *
 *   tls_connect ADDRESS:PORT QUESTION ANSWER DEVICE...
 *
 * One connection for each DEVICE, a PEM file with certificate and key. QUESTION is a file with the bytes to send,
 * ANSWER one with those that the answer must begin with. The server's certificate is not judged: it is the server's
 * time that is measured. */
#include "common/base/yaml.h"
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>

#define MESSAGE_MAX 4096

static bool converse(SSL *ssl, struct bytes question, struct bytes answer)
{
    uint8_t said[MESSAGE_MAX];
    size_t len = 0;
    if (SSL_connect(ssl) != 1 || SSL_write_ex(ssl, question.p, question.len, &len) != 1 ||
        SSL_read_ex(ssl, said, sizeof(said), &len) != 1)
        return false;
    (void)SSL_shutdown(ssl);
    return len >= answer.len && memcmp(said, answer.p, answer.len) == 0;
}

static bool call(SSL_CTX *context, const char *address, const char *device, struct bytes question, struct bytes answer)
{
    SSL *ssl = SSL_new(context);
    BIO *line = BIO_new_connect(address);
    bool ok = ssl != NULL && line != NULL && SSL_use_certificate_file(ssl, device, SSL_FILETYPE_PEM) == 1 &&
              SSL_use_PrivateKey_file(ssl, device, SSL_FILETYPE_PEM) == 1 &&
              BIO_set_conn_mode(line, BIO_SOCK_NODELAY) == 1;
    if (ok)
        SSL_set_bio(ssl, line, line);
    else
        BIO_free(line);
    ok = ok && converse(ssl, question, answer);
    SSL_free(ssl);
    return ok;
}

int main(int argc, char **argv)
{
    struct buf question = {0}, answer = {0};
    if (argc < 5 || file_read(argv[2], MESSAGE_MAX, &question, NULL) != 0 ||
        file_read(argv[3], MESSAGE_MAX, &answer, NULL) != 0) {
        (void)fputs("usage: tls_connect ADDRESS:PORT QUESTION ANSWER DEVICE...\n", stderr);
        return 2;
    }
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    bool ok = context != NULL && SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
              SSL_CTX_set1_groups_list(context, "X25519:P-256") == 1;
    for (int i = 4; ok && i < argc; i++)
        ok = call(context, argv[1], argv[i], buf_view(&question), buf_view(&answer));
    if (!ok) {
        (void)fprintf(stderr, "caller: %s did not give the answer\n", argv[1]);
        ERR_print_errors_fp(stderr);
    }
    SSL_CTX_free(context);
    buf_done(&question);
    buf_done(&answer);
    return ok ? 0 : 1;
}
