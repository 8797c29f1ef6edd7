/* jwks: converts each JWK to a SubjectPublicKeyInfo. */
#include "orchestrator/admin/commands/policy/issuer/jwks.h"
#include "common/base/normalize.h"
#include "common/evidence/kit/jose.h"
#include <string.h>

#define KEY_ID_MAX 256u

static void release(void *json)
{
    json_decref(json);
}

static int parse(struct verification *q, struct bytes file, const json_t **ret_keys)
{
    struct buf normal;
    json_error_t fault;
    int rc = normalize_text(file, &normal, NULL, q->err);
    json_t *set =
        rc == 0 ? json_loadb(normal.len > 0 ? (char *)normal.p : "", normal.len, JSON_REJECT_DUPLICATES, &fault) : NULL;
    buf_done(&normal);
    if (rc != 0)
        return rc == ERR_NOMEM ? rc : err_wrap(q->err, ERR_CONFIG, "not JSON");
    if (set == NULL)
        return err_set(q->err, ERR_CONFIG, "line %d, column %d: not valid JSON", fault.line, fault.column);
    if (json_object_get(verification_own(q, set, release), "jwks_uri") != NULL)
        return err_set(q->err, ERR_CONFIG, "this is the issuer's configuration: download its jwks_uri instead");
    *ret_keys = q->is_out_of_memory ? NULL : json_object_get(set, "keys");
    return json_is_array(*ret_keys) ? 0 : err_set(q->err, ERR_CONFIG, "not a JSON Web Key Set: it has no list `keys`");
}

static EVP_PKEY *key_of(struct verification *q, const json_t *jwk)
{
    if (strcmp(jose_text(jwk, "kty"), "OKP") != 0 || strcmp(jose_text(jwk, "crv"), "Ed25519") != 0)
        return jose_key(q, jwk);
    struct bytes x = jose_base64url(q, bytes_str(jose_text(jwk, "x")));
    return x.len > 0 ? key_own(q, EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, x.p, x.len)) : NULL;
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

static int add_key(struct verification *q, const json_t *jwk, struct issuer_keys *to)
{
    struct buf text;
    EVP_PKEY *key = key_of(q, jwk);
    if (json_object_get(jwk, "d") != NULL || json_object_get(jwk, "k") != NULL)
        return err_set(q->err, ERR_CONFIG, "it is a private key: give only the issuer's public keys");
    if (key == NULL)
        return err_set(q->err, ERR_CONFIG, "it is not RSA of 2048 to 4096 bits, P-256, P-384, P-521 or Ed25519");
    if (key_is_published(key))
        return err_set(q->err, ERR_CONFIG, "it is a test key whose private key is published");
    if (!is_key_id(jwk))
        return err_set(q->err, ERR_CONFIG, "its kid is not a text of at most %u ASCII characters", KEY_ID_MAX);
    if (to->count == ISSUER_KEYS_MAX)
        return err_set(q->err, ERR_CONFIG, "a set may have at most %u keys", ISSUER_KEYS_MAX);
    buf_init(&text, ISSUER_KEYS_NOTE_MAX);
    buf_base64(&text, key_spki(q, key));
    to->keys[to->count++] = (struct issuer_key){verification_take_buf(q, &text), bytes_str(jose_text(jwk, "kid"))};
    return 0;
}

int jwks_read(struct verification *q, struct bytes file, struct issuer_keys *to)
{
    const json_t *keys = NULL;
    to->count = 0;
    TRY(parse(q, file, &keys));
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const json_t *jwk = json_array_get(keys, i);
        int rc = strcmp(jose_text(jwk, "use"), "enc") == 0 ? 0 : add_key(q, jwk, to);
        if (rc != 0)
            return err_wrap(q->err, rc, "key %zu", i + 1);
    }
    return to->count > 0 ? 0 : err_set(q->err, ERR_CONFIG, "it has no signing key");
}
