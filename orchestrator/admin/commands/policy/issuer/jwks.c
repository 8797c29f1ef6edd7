/* jwks: converts each JWK to a SubjectPublicKeyInfo. */
#include "orchestrator/admin/commands/policy/issuer/jwks.h"
#include "common/base/macros.h"
#include "common/base/normalize.h"
#include "common/crypto/openssl_cleanup.h"
#include "common/evidence/kit/jose.h"
#include "common/evidence/kit/x509.h"
#include <string.h>

#define KEY_ID_MAX 256u

static void release(void *json)
{
    json_decref(json);
}

static int parse(struct verification *q, struct bytes file, const json_t **ret_keys)
{
    CLEANUP(buf_done) struct buf normal = {0};
    int rc = normalize_text(file, &normal, NULL, q->err);
    if (rc != 0)
        return rc == ERR_NOMEM ? rc : err_wrap(q->err, ERR_CONFIG, "not JSON");

    json_error_t fault;
    json_t *set = json_loadb(normal.len > 0 ? (char *)normal.p : "", normal.len, JSON_REJECT_DUPLICATES, &fault);
    if (set == NULL)
        return err_set(q->err, ERR_CONFIG, "line %d, column %d: not valid JSON", fault.line, fault.column);
    if (json_object_get(verification_own(q, set, release), "jwks_uri") != NULL)
        return err_set(q->err, ERR_CONFIG, "this is the issuer's configuration: download its jwks_uri instead");

    *ret_keys = q->is_out_of_memory ? NULL : json_object_get(set, "keys");
    if (!json_is_array(*ret_keys))
        return err_set(q->err, ERR_CONFIG, "not a JSON Web Key Set: it has no list `keys`");
    return 0;
}

static bool has_text(const json_t *jwk, const char *member, const char *text)
{
    return str_equal(jose_text(jwk, member), text);
}

/* RFC 7518 forbids padding and leading zeros, but some issuers write them. */
static struct bytes rsa_number(struct verification *q, const json_t *jwk, const char *member)
{
    struct bytes text = bytes_str(jose_text(jwk, member));
    while (text.len > 0 && text.p[text.len - 1] == '=')
        text.len--;
    struct bytes number = jose_base64url(q, text);
    while (number.len > 0 && number.p[0] == 0)
        number = BYTES(number.p + 1, number.len - 1);
    return number;
}

/* The certificate only carries the key. The signer vouches for it, so its chain and dates do not matter. */
static EVP_PKEY *key_of_certificate(struct verification *q, const json_t *x5c)
{
    const char *first = json_string_value(json_array_get(x5c, 0));
    struct bytes text = bytes_str(first != NULL ? first : "");
    uint8_t *der = verification_alloc(q, text.len + 1);
    size_t len = 0;
    if (der == NULL || base64_decode(text, der, text.len, &len) != 0)
        return NULL;

    const uint8_t *at = der;
    CLEANUP_POINTER(X509_free) X509 *certificate = d2i_X509(NULL, &at, (long)len);
    EVP_PKEY *key = certificate != NULL ? X509_get_pubkey(certificate) : NULL;
    return key != NULL ? key_own(q, key) : NULL;
}

static EVP_PKEY *key_of(struct verification *q, const json_t *jwk)
{
    if (json_object_get(jwk, "n") == NULL && json_object_get(jwk, "x") == NULL)
        return key_of_certificate(q, json_object_get(jwk, "x5c"));
    if (has_text(jwk, "kty", "RSA"))
        return key_own(q, key_rsa(rsa_number(q, jwk, "n"), rsa_number(q, jwk, "e")));
    if (!has_text(jwk, "kty", "OKP") || !has_text(jwk, "crv", "Ed25519"))
        return jose_key(q, jwk);

    struct bytes x = jose_base64url(q, bytes_str(jose_text(jwk, "x")));
    return x.len > 0 ? key_own(q, EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, x.p, x.len)) : NULL;
}

/* Returns the algorithms that the key can verify, or NULL if there are none. */
static const char *const *algorithms_of(const EVP_PKEY *key)
{
    static const char *const rsa[] = {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", NULL};
    static const char *const ed25519[] = {"EdDSA", NULL};
    static const struct {
        size_t coordinate_len;
        const char *names[2];
    } curves[] = {{32, {"ES256"}}, {48, {"ES384"}}, {66, {"ES512"}}};

    if (key == NULL)
        return NULL;
    if (EVP_PKEY_is_a(key, "RSA"))
        return EVP_PKEY_get_bits(key) >= 2048 && EVP_PKEY_get_bits(key) <= 4096 ? rsa : NULL;
    for (size_t i = 0; i < COUNT_OF(curves); i++)
        if (key_ec_len(key) == curves[i].coordinate_len)
            return curves[i].names;
    return EVP_PKEY_is_a(key, "ED25519") ? ed25519 : NULL;
}

static bool has_fitting_alg(const json_t *jwk, const char *const *algorithms)
{
    for (size_t i = 0; algorithms[i] != NULL; i++)
        if (has_text(jwk, "alg", algorithms[i]))
            return true;
    return json_object_get(jwk, "alg") == NULL;
}

static bool is_for_verifying(const json_t *jwk)
{
    const json_t *operations = json_object_get(jwk, "key_ops");
    if (has_text(jwk, "use", "enc"))
        return false;
    for (size_t i = 0; i < json_array_size(operations); i++) {
        const char *operation = json_string_value(json_array_get(operations, i));
        if (operation != NULL && str_equal(operation, "verify"))
            return true;
    }
    return operations == NULL;
}

static bool is_key_id(const json_t *jwk)
{
    const json_t *claim = json_object_get(jwk, "kid");
    const char *id = jose_text(jwk, "kid");
    for (const char *c = id; *c != '\0'; c++)
        if (*c < ' ' || *c > '~')
            return false;
    return (claim == NULL || json_is_string(claim)) && strlen(id) <= KEY_ID_MAX;
}

/* Returns NULL if the key is usable. */
static const char *why_unusable(const json_t *jwk, EVP_PKEY *key)
{
    const char *const *algorithms = algorithms_of(key);
    if (!is_for_verifying(jwk))
        return "its `use` or `key_ops` does not allow verifying signatures";
    if (algorithms == NULL)
        return "it is not RSA of 2048 to 4096 bits, P-256, P-384, P-521 or Ed25519";
    if (!has_fitting_alg(jwk, algorithms))
        return "its `alg` is not a supported signature algorithm for this type of key";
    if (key_is_published(key))
        return "it is a test key whose private key is published";
    return is_key_id(jwk) ? NULL : "its kid is too long, or not a text of ASCII characters";
}

static int add_key(struct verification *q, const json_t *jwk, size_t number, struct issuer_keys *to,
                   struct jwks_skipped *skipped)
{
    if (json_object_get(jwk, "d") != NULL || json_object_get(jwk, "k") != NULL || json_object_get(jwk, "priv") != NULL)
        return err_set(q->err, ERR_CONFIG, "it is a private key: give only the issuer's public keys");

    EVP_PKEY *key = key_of(q, jwk);
    const char *why = why_unusable(jwk, key);
    if (why != NULL && skipped->count == JWKS_SKIPPED_MAX)
        return err_set(q->err, ERR_CONFIG, "a set may have at most %u unusable keys", JWKS_SKIPPED_MAX);
    if (why != NULL) {
        skipped->at[skipped->count++] = (struct jwks_skip){number, why};
        return 0;
    }

    if (to->count == ISSUER_KEYS_MAX)
        return err_set(q->err, ERR_CONFIG, "a set may have at most %u keys", ISSUER_KEYS_MAX);
    struct buf text = {.max = ISSUER_KEYS_NOTE_MAX};
    buf_base64(&text, key_spki(q, key));
    /* The other types of key have only one algorithm. */
    const char *alg = EVP_PKEY_is_a(key, "RSA") ? jose_text(jwk, "alg") : "";
    to->keys[to->count++] =
        (struct issuer_key){verification_take_buf(q, &text), bytes_str(jose_text(jwk, "kid")), bytes_str(alg)};
    return 0;
}

int jwks_read(struct verification *q, struct bytes file, struct issuer_keys *to, struct jwks_skipped *ret_skipped)
{
    const json_t *keys = NULL;
    to->count = 0;
    ret_skipped->count = 0;
    TRY(parse(q, file, &keys));

    for (size_t i = 0; i < json_array_size(keys); i++) {
        int rc = add_key(q, json_array_get(keys, i), i + 1, to, ret_skipped);
        if (rc != 0)
            return err_wrap(q->err, rc, "key %zu", i + 1);
    }

    if (to->count == 0 && ret_skipped->count > 0)
        return err_set(q->err, ERR_CONFIG, "it has no signing key that nodes can use: key 1: %s",
                       ret_skipped->at[0].why);
    if (to->count == 0)
        return err_set(q->err, ERR_CONFIG, "it has no signing key");
    return 0;
}
