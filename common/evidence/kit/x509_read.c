/* x509_read: parses certificates and reads values from them. */
#include "common/base/prefix.h"
#include "common/evidence/kit/x509.h"
#include <openssl/pem.h>
#include <string.h>

#define CERTIFICATE_MAX 8192 /* bytes of DER */

static void release(void *all)
{
    sk_X509_pop_free(all, X509_free);
}

/* Requires exact DER. OpenSSL also accepts BER, which would let unsigned bytes around the signed part vary. */
static bool add_der(struct bytes der, STACK_OF(X509) * all)
{
    if (der.len > CERTIFICATE_MAX || sk_X509_num(all) == X509_GIVEN_MAX)
        return false;

    uint8_t *again = NULL;
    X509 *x = d2i_X509(NULL, &(const uint8_t *){der.p}, (long)der.len);
    int len = x != NULL ? i2d_X509(x, &again) : 0;
    bool ok = len > 0 && bytes_equal(der, BYTES(again, (size_t)len)) && sk_X509_push(all, x) > 0;

    OPENSSL_free(again);
    if (!ok)
        X509_free(x);
    return ok;
}

static bool take_until(struct cursor *c, const char *mark, struct bytes *ret)
{
    struct bytes found;
    const uint8_t *at = bytes_find(c->left, mark);
    return at != NULL && cursor_take(c, (size_t)(at - c->left.p), ret) == 0 &&
           cursor_take(c, strlen(mark), &found) == 0;
}

/* OpenSSL's PEM reader cannot be used, because quotes have no line break between their certificates. */
static bool add_pem(struct bytes text, STACK_OF(X509) * all)
{
    struct cursor c = {text};
    struct bytes body;
    while (take_until(&c, "-----BEGIN CERTIFICATE-----", &body)) {
        uint8_t base64[2 * CERTIFICATE_MAX], der[CERTIFICATE_MAX];
        size_t len = 0;
        if (!take_until(&c, "-----END CERTIFICATE-----", &body) || body.len > sizeof(base64))
            return false;

        for (size_t i = 0; i < body.len; i++)
            if (memchr(" \t\r\n", body.p[i], 4) == NULL)
                base64[len++] = body.p[i];
        if (base64_decode(BYTES(base64, len), der, sizeof(der), &len) != 0 || !add_der(BYTES(der, len), all))
            return false;
    }
    return sk_X509_num(all) > 0;
}

static bool add_text(struct bytes text, STACK_OF(X509) * all)
{
    if (text.len > 1 && text.p[0] == 0x30 && text.p[1] >= 0x80)
        return add_der(text, all);
    return text.len == 0 || add_pem(text, all);
}

int x509_read(struct verification *q, struct bytes text, STACK_OF(X509) * *ret)
{
    STACK_OF(X509) *all = verification_own(q, sk_X509_new_null(), release);
    if (all == NULL || !add_text(text, all))
        return REFUSE(q, CHAIN, "a certificate is malformed, or there are more than %d", X509_GIVEN_MAX);

    *ret = all;
    return 0;
}

struct bytes x509_pem(struct verification *q, X509 *const *certificates, size_t count)
{
    struct buf text;
    char *p = NULL;
    BIO *out = BIO_new(BIO_s_mem());
    buf_init(&text, 2 * PIECE_PART_MAX);
    for (size_t i = 0; i < count; i++)
        text.failed |= out == NULL || PEM_write_bio_X509(out, certificates[i]) != 1;

    long len = out != NULL ? BIO_get_mem_data(out, &p) : 0;
    buf_put(&text, BYTES(p, (size_t)len));
    BIO_free(out);
    return verification_take_buf(q, &text);
}

static struct bytes view(const ASN1_STRING *s)
{
    return s != NULL ? BYTES(ASN1_STRING_get0_data(s), (size_t)ASN1_STRING_length(s)) : BYTES_NONE;
}

struct bytes x509_name(const X509 *x)
{
    const X509_NAME *subject = X509_get_subject_name(x);
    int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    return view(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
}

struct bytes x509_extension(const X509 *x, const char *oid)
{
    ASN1_OBJECT *object = OBJ_txt2obj(oid, 1);
    int at = object != NULL ? X509_get_ext_by_OBJ(x, object, -1) : -1;
    bool is_once = at >= 0 && X509_get_ext_by_OBJ(x, object, at) < 0;
    ASN1_OBJECT_free(object);
    return is_once ? view(X509_EXTENSION_get_data(X509_get_ext(x, at))) : BYTES_NONE;
}

bool x509_may_sign(X509 *x)
{
    return (X509_get_extension_flags(x) & EXFLAG_CA) == 0 && (X509_get_key_usage(x) & KU_DIGITAL_SIGNATURE) != 0;
}

uint64_t x509_time_ms(const ASN1_TIME *t)
{
    const struct tm epoch = {.tm_year = 70, .tm_mday = 1};
    struct tm then;
    int days, seconds;
    if (t == NULL || ASN1_TIME_to_tm(t, &then) != 1 || OPENSSL_gmtime_diff(&days, &seconds, &epoch, &then) != 1 ||
        days < 0 || seconds < 0)
        return 0;
    return ((uint64_t)days * 86400 + (uint64_t)seconds) * 1000;
}

int x509_take(struct cursor *c, int tag, struct bytes *ret_content)
{
    if (c->left.len == 0)
        return ERR_FORMAT;

    const uint8_t *p = c->left.p;
    long len;
    int found_tag, class;
    int flags = ASN1_get_object(&p, &len, &found_tag, &class, (long)c->left.len);
    if ((flags & ~V_ASN1_CONSTRUCTED) != 0 || found_tag != tag || class != V_ASN1_UNIVERSAL)
        return ERR_FORMAT;

    struct bytes head;
    TRY(cursor_take(c, (size_t)(p - c->left.p), &head));
    return cursor_take(c, (size_t)len, ret_content);
}

int x509_take_number(struct cursor *c, uint64_t *ret)
{
    const uint8_t *p = c->left.p;
    ASN1_INTEGER *n = c->left.len > 0 ? d2i_ASN1_INTEGER(NULL, &p, (long)c->left.len) : NULL;
    bool ok = n != NULL && ASN1_INTEGER_get_uint64(ret, n) == 1;
    ASN1_INTEGER_free(n);
    if (!ok)
        return ERR_FORMAT;

    struct bytes taken;
    return cursor_take(c, (size_t)(p - c->left.p), &taken);
}
