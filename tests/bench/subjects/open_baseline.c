/* open_baseline: what a new process has to do for an open, whoever writes it, against nodes that cost nothing but their
 * TLS.
 *
 *   open_baseline ADDRESS:PORT ANCHOR DEVICE TCTI SIGNED SERVERS VISITS SIGNATURES
 *
 * One after the other: it starts OpenSSL, reads the PEM file DEVICE, has the TPM
 * make its key, and verifies the Ed25519 signature in the file SIGNED (key, signature, text) SIGNATURES times. To nginx
 * at ADDRESS, whose certificate ANCHOR has issued, it makes SERVERS connections with one question each. In VISITS of
 * them it also has a quote made, asks once more, and computes an ECDH.
 *
 * Left out: configuration, documents, chain, messages, locked memory, threads; and all that HSMs, logs and mirrors do.
 */
#include "common/base/yaml.h"
#include "common/crypto/ec.h"
#include "orchestrator/attest/tpm.h"
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sodium/core.h>
#include <sodium/crypto_sign_ed25519.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ADDRESS = 1, ANCHOR, DEVICE, TCTI, SIGNED, SERVERS, VISITS, SIGNATURES, ARGUMENTS };

static struct err err;

static void need(bool good, const char *what)
{
    if (good)
        return;
    (void)fprintf(stderr, "floor: %s failed %s\n", what, err.text);
    ERR_print_errors_fp(stderr);
    _exit(1);
}

static void verify(const char *path, unsigned long count)
{
    const size_t head = ED25519_PUBLIC_LEN + ED25519_SIGNATURE_LEN;
    struct buf b = {0};
    need(file_read(path, 4096, &b, &err) == 0 && b.len > head && sodium_init() >= 0, "reading the signature");
    for (unsigned long i = 0; i < count; i++)
        need(crypto_sign_ed25519_verify_detached(b.p + ED25519_PUBLIC_LEN, b.p + head, b.len - head, b.p) == 0,
             "a signature");
    buf_done(&b);
}

static SSL_CTX *make_context(const char *anchor, const char *device)
{
    SSL_CTX *c = SSL_CTX_new(TLS_client_method());
    need(c != NULL && SSL_CTX_set_min_proto_version(c, TLS1_3_VERSION) == 1 &&
             SSL_CTX_set1_groups_list(c, "X25519:P-256") == 1 && SSL_CTX_load_verify_file(c, anchor) == 1 &&
             SSL_CTX_use_certificate_file(c, device, SSL_FILETYPE_PEM) == 1 &&
             SSL_CTX_use_PrivateKey_file(c, device, SSL_FILETYPE_PEM) == 1,
         "setting up TLS");
    SSL_CTX_set_verify(c, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_mode(c, SSL_MODE_NO_AUTO_CHAIN);
    return c;
}

static SSL *connect_to(SSL_CTX *context, const char *address)
{
    SSL *ssl = SSL_new(context);
    BIO *line = BIO_new_connect(address);
    need(ssl != NULL && line != NULL && BIO_set_conn_mode(line, BIO_SOCK_NODELAY) == 1, "making a socket");
    SSL_set_bio(ssl, line, line);
    need(SSL_connect(ssl) == 1, "the handshake");
    return ssl;
}

static void ask(SSL *ssl)
{
    static const char question[] = "GET / HTTP/1.1\r\nHost: a\r\n\r\n", answer[] = "HTTP/1.1 204";
    char said[512];
    size_t len = 0;
    need(SSL_write_ex(ssl, question, strlen(question), &len) == 1 && SSL_read_ex(ssl, said, sizeof(said), &len) == 1 &&
             len >= strlen(answer) && memcmp(said, answer, strlen(answer)) == 0,
         "the question");
}

static void attest(SSL *ssl, struct tpm *tpm, const struct ec_key *own)
{
    static const uint8_t bind[64];
    uint8_t point[EC_POINT_LEN];
    struct tpm_quote quote;
    struct secret *z = NULL;
    need(tpm_quote(tpm, bind, (struct registers){.boot_age = false}, &quote, &err) == 0, "the quote");
    tpm_quote_done(&quote);
    ask(ssl);
    ec_key_point(own, point);
    need(ec_ecdh(own, BYTES_OF(point), &z) == 0, "ECDH");
    secret_free(z);
}

int main(int argc, char **argv)
{
    struct tpm *tpm = NULL;
    struct ec_key *own = NULL;
    if (argc != ARGUMENTS) {
        (void)fputs("usage: open_baseline ADDRESS:PORT ANCHOR DEVICE TCTI SIGNED SERVERS VISITS SIGNATURES\n", stderr);
        return 2;
    }
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ADD_ALL_CIPHERS, NULL);
    SSL_CTX *context = make_context(argv[ANCHOR], argv[DEVICE]);
    need(tpm_open(argv[TCTI], NULL, &tpm, &err) == 0 && tpm_ak(tpm, NULL, &err) == 0, "opening the TPM");
    need(ec_key_new(&own) == 0, "making a key");
    verify(argv[SIGNED], strtoul(argv[SIGNATURES], NULL, 10));
    for (unsigned long i = 0; i < strtoul(argv[SERVERS], NULL, 10); i++) {
        SSL *ssl = connect_to(context, argv[ADDRESS]);
        ask(ssl);
        if (i < strtoul(argv[VISITS], NULL, 10))
            attest(ssl, tpm, own);
        (void)SSL_shutdown(ssl);
        SSL_free(ssl);
    }
    tpm_close(tpm);
    _exit(0); /* no cleaning up */
}
