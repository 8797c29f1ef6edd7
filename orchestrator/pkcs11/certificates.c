/* certificates: parses with OpenSSL, and keeps only DER. */
#include "orchestrator/pkcs11/certificates.h"
#include "common/crypto/openssl_cleanup.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>

struct parsed {
    X509 *at[CERTIFICATES_MAX + 1];
    size_t count;
};

static int no_passphrase([[maybe_unused]] char *room, [[maybe_unused]] int size, [[maybe_unused]] int is_writing,
                         void *) /* NOLINT(readability-non-const-parameter) */
{
    return -1;
}

/* Returns false if a block is damaged. */
static bool parse_pem(struct bytes file, struct parsed *ret)
{
    CLEANUP_POINTER(BIO_free) BIO *bio = file.len > 0 ? BIO_new_mem_buf(file.p, (int)file.len) : NULL;
    while (bio != NULL && ret->count <= CERTIFICATES_MAX) {
        ret->at[ret->count] = PEM_read_bio_X509(bio, NULL, no_passphrase, NULL);
        if (ret->at[ret->count] == NULL)
            break;
        ret->count++;
    }

    return ret->count > CERTIFICATES_MAX || ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
}

static int parse(struct bytes file, struct parsed *ret, struct err *err)
{
    const uint8_t *end = file.p;
    ret->at[0] = file.len > 0 ? d2i_X509(NULL, &end, (long)file.len) : NULL;
    ret->count = ret->at[0] != NULL;
    bool is_whole = ret->count > 0 ? (size_t)(end - file.p) == file.len : parse_pem(file, ret);

    if (!is_whole || ret->count == 0)
        return err_set(err, ERR_CONFIG,
                       "it must hold one certificate in DER, or a chain in PEM, without damaged parts");
    if (ret->count > CERTIFICATES_MAX)
        return err_set(err, ERR_CONFIG, "it has more than %d certificates", CERTIFICATES_MAX);
    return 0;
}

static bool is_for_key(X509 *x, struct bytes spki)
{
    uint8_t *der = NULL;
    int len = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(x), &der);
    bool is_same = len > 0 && bytes_equal(BYTES(der, (size_t)len), spki);
    OPENSSL_free(der);
    return is_same;
}

static int move_own_to_front(struct parsed *p, struct bytes spki, struct err *err)
{
    for (size_t i = 0; i < p->count; i++) {
        X509 *x = p->at[i];
        if (!is_for_key(x, spki))
            continue;
        p->at[i] = p->at[0];
        p->at[0] = x;
        return 0;
    }
    return err_set(err, ERR_CONFIG, "none of its certificates is for this key");
}

static bool encode(X509 *x, struct certificate *ret)
{
    const int lens[CERTIFICATE_PARTS] = {
        [CERTIFICATE_VALUE] = i2d_X509(x, &ret->der[CERTIFICATE_VALUE]),
        [CERTIFICATE_SUBJECT] = i2d_X509_NAME(X509_get_subject_name(x), &ret->der[CERTIFICATE_SUBJECT]),
        [CERTIFICATE_ISSUER] = i2d_X509_NAME(X509_get_issuer_name(x), &ret->der[CERTIFICATE_ISSUER]),
        [CERTIFICATE_SERIAL] = i2d_ASN1_INTEGER(X509_get0_serialNumber(x), &ret->der[CERTIFICATE_SERIAL]),
    };

    for (size_t i = 0; i < CERTIFICATE_PARTS; i++) {
        if (lens[i] <= 0)
            return false;
        ret->len[i] = (size_t)lens[i];
    }
    return true;
}

static int encode_all(const struct parsed *p, struct certificates *ret, struct err *err)
{
    struct certificates c = {.at = calloc(CERTIFICATES_MAX, sizeof(*c.at))};
    bool is_ok = c.at != NULL;
    for (; is_ok && c.count < p->count; c.count++)
        is_ok = encode(p->at[c.count], &c.at[c.count]);

    if (!is_ok) {
        certificates_done(&c);
        return err_nomem(err);
    }
    *ret = c;
    return 0;
}

/* The error queue belongs to the program that has loaded the module, so it is left as it was. */
int certificates_parse(struct bytes file, struct bytes spki, struct certificates *ret, struct err *err)
{
    struct parsed p = {.count = 0};
    (void)ERR_set_mark();
    int rc = parse(file, &p, err);
    if (rc == 0)
        rc = move_own_to_front(&p, spki, err);
    if (rc == 0)
        rc = encode_all(&p, ret, err);

    for (size_t i = 0; i < p.count; i++)
        X509_free(p.at[i]);
    (void)ERR_pop_to_mark();
    return rc;
}

void certificates_done(struct certificates *c)
{
    for (size_t i = 0; i < c->count; i++)
        for (size_t part = 0; part < CERTIFICATE_PARTS; part++)
            OPENSSL_free(c->at[i].der[part]);
    free(c->at);
    *c = (struct certificates){.count = 0};
}
