/* x509: lets OpenSSL verify chains and CRLs, and caches the valid signatures. */
#include "common/evidence/kit/x509.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include "common/crypto/openssl_cleanup.h"
#include "common/evidence/kit/signature_cache.h"
#include <openssl/pem.h>
#include <string.h>

static bool is_test_root(const X509 *x)
{
    char name[64] = "";
    (void)X509_NAME_get_text_by_NID(X509_get_subject_name(x), NID_organizationName, name, sizeof(name));
    return str_equal(name, X509_TEST_ORGANISATION) &&
           X509_NAME_cmp(X509_get_subject_name(x), X509_get_issuer_name(x)) == 0;
}

static bool is_trusted(const struct verification *q, const char *const *pins, const X509 *x, uint8_t ret_hash[HASH_LEN])
{
    if (X509_digest(x, EVP_sha256(), ret_hash, NULL) != 1)
        return false;

    /* This check comes first, so that no policy can make an installed program trust the test attester's root. */
    if (is_test_root(x))
        return x509_takes_test_roots();

    bool found = word_list_includes(pins, hex_text(BYTES(ret_hash, HASH_LEN)).text);
    for (size_t i = 0; i < q->anchors->root_count; i++)
        found |= bytes_equal(q->anchors->roots[i], BYTES(ret_hash, HASH_LEN));
    return found;
}

static int read_certificates(struct verification *q, const struct x509_given *given, STACK_OF(X509) * *ret)
{
    TRY(x509_read(q, given->texts[0], ret));
    if (sk_X509_num(*ret) == 0)
        return REFUSE(q, CHAIN, "there is no certificate");

    /* Add the other texts, and in the last round the certificates of the anchors. */
    for (size_t i = 1; i <= X509_GIVEN_MAX; i++) {
        STACK_OF(X509) * more;
        TRY(x509_read(q, i < X509_GIVEN_MAX ? given->texts[i] : q->anchors->certificates, &more));
        if (X509_add_certs(*ret, more, X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP) != 1 ||
            sk_X509_num(*ret) > X509_GIVEN_MAX)
            return REFUSE(q, CHAIN, "more than %d certificates", X509_GIVEN_MAX);
    }
    return 0;
}

static int find_roots(struct verification *q, const char *const *pins, STACK_OF(X509) * all, STACK_OF(X509) * *ret)
{
    uint8_t hash[HASH_LEN];
    bool has_test_root = false;
    TRY(x509_read(q, BYTES_NONE, ret));
    for (int i = 0; i < sk_X509_num(all); i++) {
        X509 *x = sk_X509_value(all, i);
        has_test_root |= is_test_root(x);
        if (is_trusted(q, pins, x, hash))
            q->is_out_of_memory |= X509_add_cert(*ret, x, X509_ADD_FLAG_UP_REF) != 1;
    }

    if (sk_X509_num(*ret) == 0 && has_test_root)
        return REFUSE(q, TEST_KEY, "it chains to the test attester's root, which release builds refuse");
    return REQUIRE(q, TRUST, sk_X509_num(*ret) > 0, "no trusted root is among its certificates");
}

/* X509_STRICT and a purpose cannot be used, because the leaves of AMD and AWS have neither key ids nor key usages. */
static int build_chain(struct verification *q, const struct x509_given *given, STACK_OF(X509) * *ret)
{
    STACK_OF(X509) * all, *roots;
    TRY(read_certificates(q, given, &all));
    TRY(find_roots(q, given->pins, all, &roots));

    int why = X509_V_ERR_OUT_OF_MEM;
    CLEANUP_POINTER(X509_STORE_CTX_free) X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    if (ctx != NULL && X509_STORE_CTX_init(ctx, NULL, sk_X509_value(all, 0), all) == 1) {
        X509_STORE_CTX_set0_trusted_stack(ctx, roots);
        X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_NO_CHECK_TIME);
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(ctx), 2); /* no SHA-1 */
        if (X509_verify_cert(ctx) == 1)
            *ret = X509_STORE_CTX_get1_chain(ctx);
        why = X509_STORE_CTX_get_error(ctx);
    }

    return REQUIRE(q, CHAIN, *ret != NULL, "certificates: %s", X509_verify_cert_error_string(why));
}

/* Ignores line endings and trailing NULs. */
static bool is_same_text(struct bytes given, struct bytes pem)
{
    size_t i = 0, j = 0;
    for (;; i++, j++) {
        while (i < given.len && (given.p[i] == '\n' || given.p[i] == '\r'))
            i++;
        while (j < pem.len && pem.p[j] == '\n')
            j++;
        if (j == pem.len)
            return bytes_is_zero(BYTES(given.p + i, given.len - i));
        if (i == given.len || given.p[i] != pem.p[j])
            return false;
    }
}

static void release_chain(void *chain)
{
    sk_X509_pop_free(chain, X509_free);
}

static void cache_id(const struct verification *q, const struct x509_given *given, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("memo/chain");
    for (size_t i = 0; i < X509_GIVEN_MAX; i++)
        th_add(t, given->texts[i]);
    th_add(t, q->anchors->certificates);
    for (size_t i = 0; i < q->anchors->root_count; i++) /* other roots may give another chain */
        th_add(t, q->anchors->roots[i]);
    th_add_u64(t, given->is_exact);
    th_finish(t, ret);
}

int x509_chain(struct verification *q, const struct x509_given *given, struct x509_chain *ret)
{
    struct x509_chain c = {.valid = {0, UINT64_MAX}};
    STACK_OF(X509) *chain = NULL;
    cache_id(q, given, c.id);
    bool is_cached = signature_cache_get(c.id, &chain);
    if (!is_cached)
        TRY(build_chain(q, given, &chain));
    int count = sk_X509_num(verification_own(q, chain, release_chain));
    TRY(REQUIRE(q, CHAIN, count >= 2 && count <= X509_GIVEN_MAX, "a root certificate alone is not a chain"));

    /* The chain is valid only while all of its certificates are. */
    for (; c.count < (size_t)count; c.count++) {
        X509 *x = sk_X509_value(chain, (int)c.count);
        c.at[c.count] = x;
        c.valid.from_ms = max_u64(c.valid.from_ms, x509_time_ms(X509_get0_notBefore(x)));
        c.valid.until_ms = min_u64(c.valid.until_ms, x509_time_ms(X509_get0_notAfter(x)));
    }

    /* The root is checked for a cached chain too, because another format with other pins may have cached it. */
    TRY(REQUIRE(q, TRUST, is_trusted(q, given->pins, c.at[c.count - 1], c.root),
                "no trusted root is among its certificates"));
    if (!is_cached && given->is_exact && !is_same_text(given->texts[0], x509_pem(q, c.at, c.count)))
        return REFUSE(q, CHAIN, "its certificate list contains data other than the chain");

    if (!is_cached)
        signature_cache_put(c.id, chain);
    *ret = c;
    return 0;
}

static bool is_valid(const struct verification *q, struct validity v)
{
    return v.from_ms <= q->now_ms + q->skew_ms && q->now_ms <= v.until_ms;
}

int x509_in_date(struct verification *q, const struct x509_chain *chain)
{
    return REQUIRE(q, TIME, is_valid(q, chain->valid), "its certificates are valid only from %s to %s",
                   time_text(chain->valid.from_ms).text, time_text(chain->valid.until_ms).text);
}

static void release_crl(void *crl)
{
    X509_CRL_free(crl);
}

static X509_CRL *read_crl(struct bytes text)
{
    if (text.len == 0)
        return NULL;
    if (text.p[0] == 0x30)
        return d2i_X509_CRL(NULL, &text.p, (long)text.len);

    char no_password[] = "";
    CLEANUP_POINTER(BIO_free) BIO *in = BIO_new_mem_buf(text.p, (int)text.len);
    return in != NULL ? PEM_read_bio_X509_CRL(in, NULL, NULL, no_password) : NULL;
}

static bool is_crl_signed(X509_CRL *list, struct bytes crl, const X509 *ca)
{
    uint8_t id[HASH_LEN];
    const ASN1_BIT_STRING *key = X509_get0_pubkey_bitstr(ca);
    struct th *t = th_begin("memo/crl");
    th_add(t, crl);
    th_add(t, BYTES(ASN1_STRING_get0_data(key), (size_t)ASN1_STRING_length(key)));
    th_finish(t, id);
    if (signature_cache_get(id, NULL))
        return true;

    if (X509_CRL_verify(list, X509_get0_pubkey(ca)) != 1)
        return false;
    signature_cache_put(id, NULL);
    return true;
}

int x509_crl(struct verification *q, struct bytes crl, const struct x509_chain *chain, size_t issuer,
             struct validity *ret)
{
    X509 *ca = chain->at[issuer];
    X509_CRL *list = verification_own(q, read_crl(crl), release_crl);

    /* A critical extension marks a partial CRL or a delta CRL, which might not list a certificate that is revoked. */
    TRY(REQUIRE(q, COLLATERAL, list != NULL && X509_CRL_get_ext_by_critical(list, 1, -1) < 0,
                "a CRL is missing, malformed or partial"));
    TRY(REQUIRE(q, COLLATERAL, X509_NAME_cmp(X509_CRL_get_issuer(list), X509_get_subject_name(ca)) == 0,
                "a CRL is from another issuer"));
    TRY(REQUIRE(q, COLLATERAL, is_crl_signed(list, crl, ca), "the signature of a CRL does not verify"));

    *ret =
        (struct validity){x509_time_ms(X509_CRL_get0_lastUpdate(list)), x509_time_ms(X509_CRL_get0_nextUpdate(list))};
    if (issuer == 0)
        return 0;

    struct bytes name = x509_name(chain->at[issuer - 1]);
    return REQUIRE(q, REVOCATION, X509_CRL_get0_by_cert(list, NULL, chain->at[issuer - 1]) == 0,
                   "the certificate %.*s is revoked", PRINTF_BYTES(name));
}

void x509_collateral_dates(struct verification *q, struct validity v, struct collateral_label *label)
{
    verification_caveat(q, !is_valid(q, v), &caveat_stale_collateral);
    if (label == NULL)
        return;

    label->issued_ms = max_u64(label->issued_ms, v.from_ms);
    label->expires_ms = min_u64(label->expires_ms, v.until_ms);
}

void x509_label_chain(const struct x509_chain *chain, struct collateral_label *label)
{
    if (label != NULL)
        label->expires_ms = min_u64(label->expires_ms, chain->valid.until_ms);
}
