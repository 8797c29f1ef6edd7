/* jwe: parses the five parts and the JSON header, runs the Concat KDF, and decrypts with AES-GCM. */
#include "orchestrator/seal/jwe.h"
#include "common/base/base64url.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/crypto/keywrap.h"
#include <ctype.h>
#include <jansson.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#define HEADER_MAX (16u * 1024u)
#define IV_LEN 12
#define TAG_LEN 16
#define KEY_MAX 32
#define COORDINATE_LEN 32
#define DIRECT "ECDH-ES"
#define WRAPPING "ECDH-ES+A256KW"

enum { HEADER, WRAPPED, IV, CIPHERTEXT, TAG, PART_COUNT };

#define REFUSE_JWE(err, ...) err_set(err, ERR_USAGE, "not a JWE that can be decrypted: " __VA_ARGS__)

/* Decodes at most `max` bytes. The caller calls buf_done(ret) in every case. */
static bool decode(struct bytes text, size_t max, struct buf *ret)
{
    buf_init(ret, max);
    return base64url_decode(text, ret);
}

static int split(struct bytes text, struct bytes ret[PART_COUNT], struct err *err)
{
    if (bytes_start_with(text, "\xef\xbb\xbf")) /* a byte-order mark */
        text = BYTES(text.p + 3, text.len - 3);
    while (text.len > 0 && isspace(text.p[text.len - 1]))
        text.len--;
    while (text.len > 0 && isspace(text.p[0]))
        text = BYTES(text.p + 1, text.len - 1);

    if (text.len == 0)
        return REFUSE_JWE(err, "it is empty");
    if (text.p[0] == '{')
        return REFUSE_JWE(err, "it is JSON; give the compact form (jose jwe enc --compact)");

    size_t count = 0, from = 0;
    for (size_t i = 0; i <= text.len; i++) {
        if (i < text.len && text.p[i] != '.')
            continue;
        if (count < PART_COUNT)
            ret[count] = BYTES(text.p + from, i - from);
        count++;
        from = i + 1;
    }

    return count == PART_COUNT ? 0 : REFUSE_JWE(err, "it needs five parts with dots between them, and has %zu", count);
}

/* ---- the header */

static bool decode_exactly(struct bytes text, size_t len, struct buf *ret)
{
    return decode(text, len, ret) && ret->len == len;
}

static struct bytes text_at(const json_t *object, const char *key)
{
    return bytes_str(json_string_value(json_object_get(object, key)));
}

static int read_sender(const json_t *epk, uint8_t ret[EC_POINT_LEN], struct err *err)
{
    bool is_good = bytes_is(text_at(epk, "kty"), "EC") && bytes_is(text_at(epk, "crv"), "P-256");
    ret[0] = 0x04;
    for (size_t i = 0; i < 2 && is_good; i++) {
        CLEANUP(buf_done) struct buf value;
        is_good = decode_exactly(text_at(epk, i == 0 ? "x" : "y"), COORDINATE_LEN, &value);
        if (is_good)
            memcpy(ret + 1 + i * COORDINATE_LEN, value.p, COORDINATE_LEN);
    }

    if (!is_good || ec_point_check(BYTES(ret, EC_POINT_LEN)) != 0)
        return REFUSE_JWE(err, "epk in its header is not a point on P-256");
    return 0;
}

static void put_counted(struct buf *info, struct bytes data)
{
    buf_u32be(info, (uint32_t)data.len);
    buf_put(info, data);
}

static int put_party(const json_t *header, const char *key, struct buf *info, struct err *err)
{
    const json_t *given = json_object_get(header, key);
    CLEANUP(buf_done) struct buf party;
    bool is_good = decode(text_at(header, key), HEADER_MAX, &party) && (given == NULL || json_is_string(given));
    put_counted(info, buf_view(&party));
    return is_good ? 0 : REFUSE_JWE(err, "%s in its header is not base64url", key);
}

static int read_fields(const json_t *header, struct jwe *j, struct err *err)
{
    struct bytes alg = text_at(header, "alg"), enc = text_at(header, "enc");
    bool is_direct = bytes_is(alg, DIRECT);
    j->key_len = 0;
    if (bytes_is(enc, "A256GCM"))
        j->key_len = 32;
    else if (bytes_is(enc, "A128GCM"))
        j->key_len = 16;

    if (!is_direct && !bytes_is(alg, WRAPPING))
        return REFUSE_JWE(err, "alg in its header must be " DIRECT " or " WRAPPING);
    if (j->key_len == 0)
        return REFUSE_JWE(err, "enc in its header must be A256GCM or A128GCM");
    if (json_object_get(header, "zip") != NULL || json_object_get(header, "crit") != NULL)
        return REFUSE_JWE(err, "zip and crit in its header are not supported");
    if (j->wrapped.len != (is_direct ? 0 : j->key_len + KEYWRAP_OVERHEAD))
        return REFUSE_JWE(err, "its encrypted key has the wrong length for its alg");

    TRY(read_sender(json_object_get(header, "epk"), j->sender, err));

    /* OtherInfo of the KDF has the algorithm, both parties, and the length of the key in bits. */
    put_counted(&j->info, is_direct ? enc : alg);
    TRY(put_party(header, "apu", &j->info, err));
    TRY(put_party(header, "apv", &j->info, err));
    buf_u32be(&j->info, (uint32_t)(8 * (is_direct ? j->key_len : KEY_MAX)));
    if (!buf_ok(&j->info))
        return err_nomem(err);
    return 0;
}

static int read_header(struct jwe *j, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    json_auto_t *header = NULL;
    if (decode(j->header, HEADER_MAX, &text) && text.len > 0)
        header = json_loadb((const char *)text.p, text.len, JSON_REJECT_DUPLICATES, NULL);

    if (!json_is_object(header))
        return REFUSE_JWE(err, "its header is not a JSON object in base64url");
    return read_fields(header, j, err);
}

static int read_parts(const struct bytes part[PART_COUNT], struct jwe *j, struct err *err)
{
    if (part[CIPHERTEXT].len > (SECRET_MAX * 4u + 2) / 3)
        return REFUSE_JWE(err, "it holds more than %u KiB; encrypt larger data with a separate key", SECRET_MAX / 1024);

    if (!decode(part[WRAPPED], KEY_MAX + KEYWRAP_OVERHEAD, &j->wrapped) ||
        !decode(part[CIPHERTEXT], SECRET_MAX, &j->ciphertext))
        return REFUSE_JWE(err, "its encrypted key or its ciphertext is not base64url on one line");

    TRY(read_header(j, err));
    if (!decode_exactly(part[IV], IV_LEN, &j->iv) || !decode_exactly(part[TAG], TAG_LEN, &j->tag))
        return REFUSE_JWE(err, "it needs an IV of %d bytes and a tag of %d", IV_LEN, TAG_LEN);
    return 0;
}

int jwe_read(struct bytes text, struct jwe *ret, struct err *err)
{
    struct bytes part[PART_COUNT] = {{NULL, 0}};
    TRY(split(text, part, err));

    struct jwe j = {.header = part[HEADER], .info.max = HEADER_MAX};
    int rc = read_parts(part, &j, err);
    if (rc != 0)
        jwe_done(&j);
    else
        *ret = j;
    return rc;
}

void jwe_done(struct jwe *j)
{
    buf_done(&j->info);
    buf_done(&j->wrapped);
    buf_done(&j->iv);
    buf_done(&j->ciphertext);
    buf_done(&j->tag);
}

/* ---- opening */

/* One round gives 32 bytes. A shorter key is a prefix of them. */
static int concat_kdf(const struct secret *z, struct bytes info, struct secret *ret)
{
    static const uint8_t counter[] = {0, 0, 0, 1};
    EVP_MD_CTX *c = EVP_MD_CTX_new();
    bool ok = c != NULL && EVP_DigestInit_ex(c, EVP_sha256(), NULL) == 1 &&
              EVP_DigestUpdate(c, counter, sizeof(counter)) == 1 &&
              EVP_DigestUpdate(c, secret_borrow(z).p, secret_len(z)) == 1 &&
              EVP_DigestUpdate(c, info.p, info.len) == 1 && EVP_DigestFinal_ex(c, secret_write(ret), NULL) == 1;
    EVP_MD_CTX_free(c);
    return ok ? 0 : ERR_NOMEM;
}

static int decrypt(const struct jwe *j, const struct secret *key, uint8_t *ret)
{
    const EVP_CIPHER *cipher = j->key_len == KEY_MAX ? EVP_aes_256_gcm() : EVP_aes_128_gcm();
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    int len = 0, rc = ERR_NOMEM;
    if (c != NULL && EVP_DecryptInit_ex(c, cipher, NULL, secret_borrow(key).p, j->iv.p) == 1 &&
        EVP_DecryptUpdate(c, NULL, &len, j->header.p, (int)j->header.len) == 1 &&
        (j->ciphertext.len == 0 || EVP_DecryptUpdate(c, ret, &len, j->ciphertext.p, (int)j->ciphertext.len) == 1) &&
        EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG, TAG_LEN, j->tag.p) == 1)
        rc = EVP_DecryptFinal_ex(c, ret + j->ciphertext.len, &len) == 1 ? 0 : ERR_SIGNATURE;
    EVP_CIPHER_CTX_free(c);
    return rc;
}

int jwe_open(const struct jwe *j, const struct secret *z, struct secret **ret, struct err *err)
{
    struct secret *agreed = NULL, *unwrapped = NULL, *plain = NULL;

    int rc = secret_new(KEY_MAX, &agreed);
    if (rc == 0)
        rc = concat_kdf(z, buf_view(&j->info), agreed);
    if (rc == 0 && j->wrapped.len > 0)
        rc = keywrap_unwrap(agreed, buf_view(&j->wrapped), &unwrapped);
    if (rc == 0)
        rc = secret_new(j->ciphertext.len > 0 ? j->ciphertext.len : 1, &plain);
    if (rc == 0)
        rc = decrypt(j, unwrapped != NULL ? unwrapped : agreed, secret_write(plain));

    secret_free(agreed);
    secret_free(unwrapped);
    if (rc == 0) {
        *ret = plain;
        return 0;
    }

    secret_free(plain);
    if (rc != ERR_SIGNATURE)
        return err_set(err, rc, "the JWE: %s", err_advice_text(rc));
    return err_set(err, ERR_PAYLOAD,
                   "the JWE does not decrypt: it was altered, or encrypted for a different key than the token holds");
}
