/* pcr_signature: computes the policy digest from the quoted PCR, and looks for a signature over it.
 *
 * The signed digest covers the PCR's index and bank, so the members `pcrs` and `pkfp` need not be trusted or read. */
#include "common/evidence/pcr_signature.h"
#include "common/evidence/kit/jose.h"
#include "common/evidence/kit/key.h"
#include <jansson.h>
#include <string.h>

#define SIGNATURE_MAX 512u

static bool is_usable(const EVP_PKEY *key)
{
    return key != NULL && EVP_PKEY_is_a(key, "RSA") == 1 && EVP_PKEY_get_bits(key) >= 2048 &&
           EVP_PKEY_get_bits(key) <= 4096;
}

bool pcr_signature_is_key(struct bytes spki)
{
    EVP_PKEY *key = spki.len > 0 && spki.p[0] == 0x30 ? key_read(spki) : NULL;
    bool is_key = is_usable(key);
    EVP_PKEY_free(key);
    return is_key;
}

void pcr_signature_digest(const uint8_t pcr[HASH_LEN], uint8_t ret[HASH_LEN])
{
    static const uint8_t command[] = {
        0x00, 0x00, 0x01, 0x7f, /* TPM_CC_PolicyPCR */
        0x00, 0x00, 0x00, 0x01, /* one selection */
        0x00, 0x0b,             /* TPM_ALG_SHA256 */
        0x03, 0x00, 0x08, 0x00, /* three bytes with the bit of PCR 11 */
    };

    uint8_t input[HASH_LEN + sizeof(command) + HASH_LEN] = {0}; /* begins with the empty policy */
    memcpy(input + HASH_LEN, command, sizeof(command));
    sha256(BYTES(pcr, HASH_LEN), input + HASH_LEN + sizeof(command));
    sha256(BYTES_OF(input), ret);
}

/* ---- the file */

/* The caller releases *ret, also after an error. A PE section may be padded with zeros. */
static int parse(struct bytes file, json_t **ret, struct err *err)
{
    if (file.len > PCR_SIGNATURE_FILE_MAX)
        return err_set(err, ERR_TOO_LONG, "the PCR signature file has more than %zu bytes", PCR_SIGNATURE_FILE_MAX);

    while (file.len > 0 && file.p[file.len - 1] == '\0')
        file.len--;
    if (file.len == 0)
        return err_set(err, ERR_FORMAT, "the PCR signature file is missing or empty");

    json_error_t why;
    *ret = json_loadb((const char *)file.p, file.len, JSON_REJECT_DUPLICATES, &why);
    if (*ret == NULL)
        return err_set(err, ERR_FORMAT, "the PCR signature file is not valid JSON in line %d", why.line);

    size_t count = json_array_size(json_object_get(*ret, "sha256"));
    if (count == 0)
        return err_set(err, ERR_FORMAT, "the PCR signature file has no entry for the bank sha256");
    if (count > PCR_SIGNATURE_ENTRIES_MAX)
        return err_set(err, ERR_TOO_LONG, "the PCR signature file has more than %u entries for the bank sha256",
                       PCR_SIGNATURE_ENTRIES_MAX);
    return 0;
}

static int read_digest(const json_t *entries, size_t index, uint8_t ret[HASH_LEN], struct err *err)
{
    if (hex_decode(bytes_str(jose_text(json_array_get(entries, index), "pol")), ret, HASH_LEN) != 0)
        return err_set(err, ERR_FORMAT, "entry %zu of the PCR signature file has no valid `pol`", index + 1);
    return 0;
}

int pcr_signature_list(struct bytes file, uint8_t ret[PCR_SIGNATURE_ENTRIES_MAX][HASH_LEN], size_t *ret_count,
                       struct err *err)
{
    json_auto_t *all = NULL;
    TRY(parse(file, &all, err));

    const json_t *entries = json_object_get(all, "sha256");
    for (size_t i = 0; i < json_array_size(entries); i++)
        TRY(read_digest(entries, i, ret[i], err));
    *ret_count = json_array_size(entries);
    return 0;
}

/* ---- verifying */

static bool is_signed(const json_t *entry, const uint8_t digest[HASH_LEN], const struct bytes *keys, size_t key_count)
{
    uint8_t signature[SIGNATURE_MAX];
    size_t len = 0;
    if (base64_decode(bytes_str(jose_text(entry, "sig")), signature, sizeof(signature), &len) != 0)
        return false;

    for (size_t i = 0; i < key_count; i++) {
        EVP_PKEY *key = key_read(keys[i]);
        bool is_valid =
            is_usable(key) && key_verify_rsa(key, EVP_sha256(), false, BYTES(digest, HASH_LEN), BYTES(signature, len));
        EVP_PKEY_free(key);
        if (is_valid)
            return true;
    }
    return false;
}

static int find_signature(const json_t *entries, const uint8_t digest[HASH_LEN], const struct bytes *keys,
                          size_t key_count, struct err *err)
{
    /* The workload supplies the file, so the number of signatures that it can make a node verify is limited. */
    size_t tried = 0;
    for (size_t i = 0; i < json_array_size(entries) && tried < PCR_SIGNATURE_TRIES_MAX; i++) {
        uint8_t listed[HASH_LEN];
        TRY(read_digest(entries, i, listed, err));
        if (!hash_equal(listed, digest))
            continue;

        if (is_signed(json_array_get(entries, i), digest, keys, key_count))
            return 0;
        tried++;
    }

    if (tried == 0)
        return err_set(err, ERR_NOT_FOUND, "the PCR signature file is for another image or another phase of the boot");
    return err_set(err, ERR_SIGNATURE, "its signature is wrong, or by a key that is not in pcr11_keys");
}

int pcr_signature_verify(struct bytes file, const uint8_t digest[HASH_LEN], const struct bytes *keys, size_t key_count,
                         struct err *err)
{
    json_auto_t *all = NULL;
    TRY(parse(file, &all, err));
    return find_signature(json_object_get(all, "sha256"), digest, keys, key_count, err);
}
