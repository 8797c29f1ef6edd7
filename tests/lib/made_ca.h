/* made_ca: generates CA certificates like those of companies, which the product itself never generates. */
#ifndef ENFILADE_TESTS_MADE_CA_H
#define ENFILADE_TESTS_MADE_CA_H

#include "tests/lib/parties.h"
#include <openssl/evp.h>
#include <openssl/x509v3.h>

struct ca_wish {
    const char *constraints, *usage, *purposes, *names; /* extensions as in openssl.cnf; NULL: absent */
    const struct party *issuer;                         /* NULL: self-signed */
    int rsa_bits;                                       /* 0: P-256 */
    uint64_t from_ms, until_ms;                         /* 0: an hour ago, in a day */
};

static inline void add_extension(X509 *x, int nid, const char *value)
{
    X509V3_CTX c;
    X509V3_set_ctx(&c, x, x, NULL, NULL, 0);
    X509_EXTENSION *e = value != NULL ? X509V3_EXT_conf_nid(NULL, &c, nid, value) : NULL;
    assert_true(value == NULL || (e != NULL && X509_add_ext(x, e, -1) == 1));
    X509_EXTENSION_free(e);
}

static inline struct party make_wished_ca(const char *name, const struct ca_wish *w)
{
    struct party p = {.key = w->rsa_bits > 0 ? EVP_RSA_gen((unsigned)w->rsa_bits) : EVP_EC_gen("P-256")};
    X509 *x = X509_new(), *issuer = w->issuer != NULL ? identity_cert(buf_view(&w->issuer->cert)) : NULL;
    uint8_t *der = NULL;
    assert_true(p.key != NULL && x != NULL);
    assert_int_equal(X509_set_version(x, X509_VERSION_3), 1);
    assert_int_equal(ASN1_INTEGER_set(X509_get_serialNumber(x), 7), 1);
    assert_non_null(
        ASN1_TIME_set(X509_getm_notBefore(x), (time_t)((w->from_ms != 0 ? w->from_ms : now_ms() - HOUR) / 1000)));
    assert_non_null(
        ASN1_TIME_set(X509_getm_notAfter(x), (time_t)((w->until_ms != 0 ? w->until_ms : now_ms() + 24 * HOUR) / 1000)));
    assert_int_equal(
        X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC, (const uint8_t *)name, -1, -1, 0), 1);
    assert_int_equal(X509_set_issuer_name(x, X509_get_subject_name(issuer != NULL ? issuer : x)), 1);
    assert_int_equal(X509_set_pubkey(x, p.key), 1);
    add_extension(x, NID_basic_constraints, w->constraints);
    add_extension(x, NID_key_usage, w->usage);
    add_extension(x, NID_ext_key_usage, w->purposes);
    add_extension(x, NID_name_constraints, w->names);
    add_extension(x, NID_subject_key_identifier, "hash");
    assert_true(X509_sign(x, w->issuer != NULL ? w->issuer->key : p.key, EVP_sha256()) > 0);
    int len = i2d_X509(x, &der);
    buf_init(&p.cert, IDENTITY_CERT_MAX);
    buf_put(&p.cert, BYTES(der, (size_t)len));
    assert_true(buf_ok(&p.cert));
    OPENSSL_free(der);
    X509_free(issuer);
    X509_free(x);
    return p;
}

#endif
