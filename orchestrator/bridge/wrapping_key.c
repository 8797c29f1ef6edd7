/* wrapping_key: reads a key from its secret for each call, and wipes the copy afterwards. */
#include "orchestrator/bridge/wrapping_key.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "orchestrator/fields/scan.h"
#include <inttypes.h>
#include <limits.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>

#define KEY_LEN SECRET_KIND_KEY_LEN
#define GCM_NONCE_LEN 12
#define GCM_TAG_LEN 16
#define RANDOM_IDS UINT64_C(100000000000)

struct key {
    struct wrapping_key_id id;
    uint8_t bytes[KEY_LEN];
};

/* ---- names */

int wrapping_key_check_name(const char *name, struct err *err)
{
    if (!secret_name_is_valid(name))
        return err_set(err, ERR_USAGE, "this is not the name of a secret: %s", secret_name_fault(name).text);
    if (strlen(name) > WRAPPING_KEY_NAME_MAX)
        return err_set(err, ERR_USAGE, "the name of a key may have up to %d characters", WRAPPING_KEY_NAME_MAX);
    if (secret_kind_id_in(name) != NULL)
        return err_set(err, ERR_USAGE, "the name ends with the id of a key: leave that out");
    return 0;
}

int wrapping_key_parse_id(struct bytes text, struct wrapping_key_id *ret_id)
{
    if (text.len != WRAPPING_KEY_ID_LEN || !scan_has_only(text, SCAN_DIGITS))
        return ERR_FORMAT;

    memcpy(ret_id->text, text.p, text.len);
    ret_id->text[text.len] = '\0';
    return 0;
}

int wrapping_key_parse_full_name(struct bytes text, const char *name, struct wrapping_key_id *ret_id)
{
    if (!bytes_take_prefix(&text, name) || !bytes_take_prefix(&text, "/"))
        return ERR_FORMAT;
    return wrapping_key_parse_id(text, ret_id);
}

void wrapping_key_full_name(const char *name, const struct wrapping_key_id *id, char ret_text[SECRET_NAME_MAX + 1])
{
    (void)snprintf(ret_text, SECRET_NAME_MAX + 1, "%.*s/%s", WRAPPING_KEY_NAME_MAX, name, id->text);
}

/* ---- the value */

int wrapping_key_generate(const char *name, uint64_t now_ms, struct wrapping_key_id *ret_id, struct secret **ret_value)
{
    char date[CLOCK_TEXT_LEN + 1];
    uint8_t key[KEY_LEN];
    uint64_t random = 0;
    size_t len = secret_kind_value_len(strlen(name));

    if (RAND_bytes((uint8_t *)&random, sizeof(random)) != 1 || RAND_priv_bytes(key, sizeof(key)) != 1)
        return ERR_INTERNAL;

    clock_text(now_ms, date);
    (void)snprintf(ret_id->text, sizeof(ret_id->text), "%.4s%.2s%.2s%011" PRIu64, date, date + 5, date + 8,
                   random % RANDOM_IDS);

    int rc = secret_new(len, ret_value);
    if (rc == 0) {
        char *text = (char *)secret_write(*ret_value);
        (void)snprintf(text, len, SECRET_KIND_FORMAT_LINE "\n%s/%s\n", name, ret_id->text);
        hex_encode(BYTES_OF(key), text + len - 2 * KEY_LEN - 1);
        text[len - 1] = '\n';
    }

    wipe(key, sizeof(key));
    return rc;
}

bool wrapping_key_is_key(struct bytes value)
{
    return bytes_start_with(value, SECRET_KIND_FORMAT_PREFIX);
}

static int parse(struct bytes value, const char *name, struct key *ret)
{
    struct cursor c = {value};
    struct bytes format, full_name, hex;
    TRY(cursor_line(&c, &format));
    TRY(cursor_line(&c, &full_name));
    TRY(cursor_line(&c, &hex));

    if (!bytes_is(format, SECRET_KIND_FORMAT_LINE) || c.left.len > 0)
        return ERR_FORMAT;
    TRY(wrapping_key_parse_full_name(full_name, name, &ret->id));
    return hex_decode(hex, ret->bytes, KEY_LEN);
}

static int get_current(const struct secret_source *source, const char *name, struct key *ret, struct err *err)
{
    struct secret_value value;
    TRY(source->get(source->arg, name, &value, err));
    if (parse(value.data, name, ret) != 0)
        return err_set(err, ERR_CONFIG, "the secret '%s' is not a key that `enfilade-bridge key %s` has made", name,
                       name);
    ret->id.version = value.version;
    return 0;
}

static bool parse_with_id(struct bytes value, const char *name, const struct wrapping_key_id *id, struct key *ret)
{
    return parse(value, name, ret) == 0 && str_equal(ret->id.text, id->text);
}

static int get_by_id(const struct secret_source *source, const char *name, const struct wrapping_key_id *id,
                     struct key *ret, struct err *err)
{
    char full_name[SECRET_NAME_MAX + 1];
    struct secret_value value;
    if (parse_with_id(source->peek(source->arg, name).data, name, id, ret)) /* saves a walk */
        return 0;

    wrapping_key_full_name(name, id, full_name);
    TRY(source->get(source->arg, full_name, &value, err));
    if (!parse_with_id(value.data, name, id, ret))
        return err_set(err, ERR_CONFIG,
                       "the key '%s' was overwritten: its owner can make the first version current again with "
                       "`enfilade secret rollback %s 1`",
                       full_name, full_name);
    return 0;
}

int wrapping_key_current(const struct secret_source *source, const char *name, struct wrapping_key_id *ret_id,
                         struct err *err)
{
    struct key key;
    int rc = get_current(source, name, &key, err);
    if (rc == 0)
        *ret_id = key.id;
    wipe(&key, sizeof(key));
    return rc;
}

/* ---- AES-256-GCM */

/* Fetching it for each item of a batch would take longer than the encryption. Only the loop's thread comes here. */
static const EVP_CIPHER *aes_gcm(void)
{
    static EVP_CIPHER *cipher;
    if (cipher == NULL)
        cipher = EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL);
    return cipher;
}

/* Encryption writes the tag, and decryption checks it. */
static bool gcm(const struct key *key, const char *name, bool is_encrypting, const uint8_t *nonce, struct bytes in,
                uint8_t tag[GCM_TAG_LEN], uint8_t *ret_out)
{
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    uint8_t nothing[GCM_TAG_LEN];
    int len = 0;
    bool ok = c != NULL && in.len <= INT_MAX &&
              EVP_CipherInit_ex(c, aes_gcm(), NULL, key->bytes, nonce, is_encrypting) == 1 &&
              EVP_CipherUpdate(c, NULL, &len, (const uint8_t *)name, (int)strlen(name)) == 1 &&
              (in.len == 0 || EVP_CipherUpdate(c, ret_out, &len, in.p, (int)in.len) == 1) &&
              (is_encrypting || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG, GCM_TAG_LEN, tag) == 1) &&
              EVP_CipherFinal_ex(c, nothing, &len) == 1 &&
              (!is_encrypting || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG, GCM_TAG_LEN, tag) == 1);
    EVP_CIPHER_CTX_free(c);

    /* Decryption writes before it checks the tag, and the caller must not get that unauthenticated plaintext. */
    if (!ok)
        wipe(ret_out, in.len);
    return ok;
}

int wrapping_key_encrypt(const struct secret_source *source, const char *name, struct bytes plain,
                         struct wrapping_key_id *ret_id, uint8_t *ret_cipher, struct err *err)
{
    struct key key;
    uint8_t *body = ret_cipher + GCM_NONCE_LEN;
    int rc = get_current(source, name, &key, err);
    if (rc == 0 && (RAND_bytes(ret_cipher, GCM_NONCE_LEN) != 1 ||
                    !gcm(&key, name, true, ret_cipher, plain, body + plain.len, body)))
        rc = err_set(err, ERR_INTERNAL, "OpenSSL could not encrypt");
    if (rc == 0)
        *ret_id = key.id;
    wipe(&key, sizeof(key));
    return rc;
}

int wrapping_key_decrypt(const struct secret_source *source, const char *name, const struct wrapping_key_id *id,
                         struct bytes cipher, uint8_t *ret_plain, struct err *err)
{
    struct key key;
    uint8_t tag[GCM_TAG_LEN];
    if (cipher.len < WRAPPING_KEY_OVERHEAD)
        return err_set(err, ERR_USAGE, "the ciphertext is too short");

    const struct bytes body = BYTES(cipher.p + GCM_NONCE_LEN, cipher.len - WRAPPING_KEY_OVERHEAD);
    memcpy(tag, body.p + body.len, GCM_TAG_LEN);

    int rc = get_by_id(source, name, id, &key, err);
    if (rc == 0 && !gcm(&key, name, false, cipher.p, body, tag, ret_plain))
        rc = err_set(err, ERR_USAGE, "the ciphertext was altered, or was not made with the key '%s'", name);
    wipe(&key, sizeof(key));
    return rc;
}
