/* certificate: parses certificates with OpenSSL and inspects them. */
#include "common/net/certificate.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "common/crypto/openssl_cleanup.h"
#include "common/net/identity.h"
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <time.h>

#define LEVEL 2          /* OpenSSL's security level for TLS on Debian */
#define KEY_BITS_MIN 112 /* bits of security at that level: RSA 2048, P-224 */

static int name_of(const X509 *x, char ret[CERTIFICATE_NAME_MAX + 1])
{
    char name[CERTIFICATE_NAME_MAX + 2];
    int len = X509_NAME_get_text_by_NID(X509_get_subject_name(x), NID_commonName, name, (int)sizeof(name));
    ERR_clear_error();

    /* A name with a NUL in it is refused, because as a C string it would read as another, shorter name. */
    if (len <= 0 || len > CERTIFICATE_NAME_MAX || strlen(name) != (size_t)len)
        return ERR_FORMAT;
    memcpy(ret, name, (size_t)len + 1);
    return 0;
}

int certificate_name(struct bytes der, char ret[CERTIFICATE_NAME_MAX + 1])
{
    CLEANUP_POINTER(X509_free) X509 *x = identity_cert(der);
    return x != NULL ? name_of(x, ret) : ERR_FORMAT;
}

void certificate_uri_of(const void *x509, char ret[CERTIFICATE_URI_MAX + 1])
{
    GENERAL_NAMES *names = X509_get_ext_d2i(x509, NID_subject_alt_name, NULL, NULL);
    struct bytes uri = BYTES_NONE;
    size_t count = 0;
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        int type = 0;
        const ASN1_STRING *value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);
        if (type != GEN_URI)
            continue;
        uri = BYTES(ASN1_STRING_get0_data(value), (size_t)ASN1_STRING_length(value));
        count++;
    }

    ret[0] = '\0';
    if (count == 1 && uri.len > 0 && uri.len <= CERTIFICATE_URI_MAX && memchr(uri.p, '\0', uri.len) == NULL)
        words_copy_bytes(ret, CERTIFICATE_URI_MAX + 1, uri);
    GENERAL_NAMES_free(names);
}

void certificate_uri(struct bytes der, char ret[CERTIFICATE_URI_MAX + 1])
{
    CLEANUP_POINTER(X509_free) X509 *x = identity_cert(der);
    ret[0] = '\0';
    if (x != NULL)
        certificate_uri_of(x, ret);
}

bool certificate_needs_inventory_of(const void *x509)
{
    char unit[sizeof(CERTIFICATE_INVENTORY_UNIT) + 1];
    int len =
        X509_NAME_get_text_by_NID(X509_get_subject_name(x509), NID_organizationalUnitName, unit, (int)sizeof(unit));
    return len > 0 && str_equal(unit, CERTIFICATE_INVENTORY_UNIT);
}

bool certificate_needs_inventory(struct bytes der)
{
    CLEANUP_POINTER(X509_free) X509 *x = identity_cert(der);
    return x != NULL && certificate_needs_inventory_of(x);
}

static int time_ms(const ASN1_TIME *time, uint64_t *ret)
{
    struct tm tm = {0};
    if (ASN1_TIME_to_tm(time, &tm) != 1)
        return ERR_FORMAT;

    /* Counts in days, because a time_t of 32 bits ends in 2038. */
    const struct tm epoch = {.tm_year = 70, .tm_mday = 1};
    int days = 0, seconds = 0;
    if (OPENSSL_gmtime_diff(&days, &seconds, &epoch, &tm) != 1)
        return ERR_FORMAT;
    const int64_t s = (int64_t)days * 86400 + seconds;
    *ret = s > 0 ? (uint64_t)s * 1000 : 0;
    return 0;
}

int certificate_times_of(const void *x509, uint64_t *ret_not_before_ms, uint64_t *ret_not_after_ms)
{
    uint64_t from, to;
    int rc = time_ms(X509_get0_notBefore(x509), &from);
    if (rc == 0)
        rc = time_ms(X509_get0_notAfter(x509), &to);
    ERR_clear_error();
    if (rc != 0)
        return rc;

    *ret_not_before_ms = from;
    *ret_not_after_ms = to;
    return 0;
}

int certificate_times(struct bytes der, uint64_t *ret_not_before_ms, uint64_t *ret_not_after_ms)
{
    CLEANUP_POINTER(X509_free) X509 *x = identity_cert(der);
    return x != NULL ? certificate_times_of(x, ret_not_before_ms, ret_not_after_ms) : ERR_FORMAT;
}

int certificate_summarize(struct bytes der, const void *private_key, struct certificate_summary *ret)
{
    X509 *x = identity_cert(der);
    int rc = x != NULL ? identity_x509_key_hash(x, ret->key_hash) : ERR_FORMAT;
    if (rc == 0 && X509_check_private_key(x, private_key) != 1)
        rc = ERR_KEYS;
    if (rc == 0 && (name_of(x, ret->name) != 0 || certificate_times_of(x, &ret->from_ms, &ret->to_ms) != 0))
        ret->name[0] = '\0';

    X509_free(x);
    ERR_clear_error();
    return rc;
}

int certificate_spki(struct bytes der, struct buf *ret_der)
{
    X509 *x = identity_cert(der);
    const EVP_PKEY *key = x != NULL ? X509_get0_pubkey(x) : NULL;
    buf_init(ret_der, IDENTITY_CERT_MAX);
    int rc = key != NULL ? identity_spki(key, ret_der) : ERR_FORMAT;
    X509_free(x);
    ERR_clear_error();
    return rc;
}

/* Returns the reason why OpenSSL would refuse every device under this CA, or NULL. */
static const char *find_ca_problem(X509 *x)
{
    uint32_t flags = X509_get_extension_flags(x);
    const EVP_PKEY *key = X509_get0_pubkey(x);
    if ((flags & EXFLAG_INVALID) != 0 || (flags & EXFLAG_CRITICAL) != 0)
        return "it has extensions that are malformed or unsupported";
    if ((flags & EXFLAG_CA) == 0)
        return "it is not a CA: basicConstraints must be CA:TRUE";
    if ((X509_get_key_usage(x) & KU_KEY_CERT_SIGN) == 0)
        return "it may not issue certificates: keyUsage must have keyCertSign";
    if (X509_check_purpose(x, X509_PURPOSE_SSL_CLIENT, 1) != 1)
        return "it may not issue certificates for TLS clients: extendedKeyUsage must have clientAuth, or be absent";
    if (key == NULL)
        return "its key type is not supported: use P-256";
    if (EVP_PKEY_get_security_bits(key) < KEY_BITS_MIN)
        return "its key is too weak for TLS: use P-256, or RSA with 2048 bits or more";
    return NULL;
}

int certificate_check_ca(struct bytes der, uint64_t now_ms, uint64_t until_ms, struct err *err)
{
    uint64_t from, to;
    CLEANUP_POINTER(X509_free) X509 *x = identity_cert(der);
    if (x == NULL || certificate_times_of(x, &from, &to) != 0)
        return err_set(err, ERR_CONFIG, "not a single DER certificate of at most %d bytes", IDENTITY_CERT_MAX);

    const char *problem = find_ca_problem(x);
    ERR_clear_error();
    if (problem != NULL)
        return err_set(err, ERR_CONFIG, "%s", problem);

    if (from > now_ms + CLOCK_SKEW_MS)
        return err_set(err, ERR_CONFIG, "it is not valid before %s", time_text(from).text);
    if (to < now_ms)
        return err_set(err, ERR_CONFIG, "it expired at %s: replace or remove it", time_text(to).text);
    if (to < until_ms)
        return err_set(
            err, ERR_CONFIG,
            "it expires at %s, before this document does (%s): renew it, or give the document an earlier expiry",
            time_text(to).text, time_text(until_ms).text);
    return 0;
}

int certificate_check_device(struct bytes ca_der, struct bytes der, struct err *err)
{
    X509 *ca = identity_cert(ca_der), *x = identity_cert(der);
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *c = X509_STORE_CTX_new();
    const char *problem = "out of memory";

    const bool has_objects = ca != NULL && x != NULL && store != NULL && c != NULL;
    if (has_objects && X509_STORE_add_cert(store, ca) == 1 && X509_STORE_CTX_init(c, store, x, NULL) == 1) {
        X509_VERIFY_PARAM *params = X509_STORE_CTX_get0_param(c); /* as in tls.c */
        X509_VERIFY_PARAM_set_auth_level(params, LEVEL);
        (void)X509_VERIFY_PARAM_set_flags(params, X509_V_FLAG_PARTIAL_CHAIN);
        (void)X509_VERIFY_PARAM_set_purpose(params, X509_PURPOSE_SSL_CLIENT);
        problem = X509_verify_cert(c) == 1 ? NULL : X509_verify_cert_error_string(X509_STORE_CTX_get_error(c));
    }

    X509_STORE_CTX_free(c);
    X509_STORE_free(store);
    X509_free(ca);
    X509_free(x);
    ERR_clear_error();

    if (problem != NULL)
        return err_set(err, ERR_CONFIG, "nodes would refuse a device certificate from this CA: %s", problem);
    return 0;
}
