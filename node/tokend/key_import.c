/* key_import: keeps the file and the key's numbers in locked memory. */
#include "node/tokend/key_import.h"
#include "common/base/cleanup.h"
#include "common/base/io.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/crypto/key_file.h"
#include <openssl/core_names.h>
#include <openssl/evp.h>

#define FILE_MAX 32768u
#define NUMBER_MAX ((size_t)KEY_TYPE_PUBLIC_MAX)

static const struct number {
    CK_ATTRIBUTE_TYPE type;
    const char *name;
} rsa_numbers[] = {
    {CKA_PRIVATE_EXPONENT, OSSL_PKEY_PARAM_RSA_D},   {CKA_PRIME_1, OSSL_PKEY_PARAM_RSA_FACTOR1},
    {CKA_PRIME_2, OSSL_PKEY_PARAM_RSA_FACTOR2},      {CKA_EXPONENT_1, OSSL_PKEY_PARAM_RSA_EXPONENT1},
    {CKA_EXPONENT_2, OSSL_PKEY_PARAM_RSA_EXPONENT2}, {CKA_COEFFICIENT, OSSL_PKEY_PARAM_RSA_COEFFICIENT1},
};

static bool has_several_keys(struct bytes file)
{
    size_t marks = 0;
    for (size_t i = 0; i < file.len; i++)
        marks += bytes_start_with(BYTES(file.p + i, file.len - i), "PRIVATE KEY-----");
    return marks > 2;
}

static int read_file(int fd, struct secret **ret, struct err *err)
{
    CLEANUP_POINTER(secret_free) struct secret *room = NULL;
    if (secret_new(FILE_MAX, &room) != 0)
        return secret_fault(FILE_MAX, err);

    size_t len = 0;
    if (io_read_full(fd, secret_write(room), FILE_MAX, &len) != 0 || len == 0 || len == FILE_MAX)
        return err_set(err, ERR_CONFIG, "the file is empty, too large for a key, or cannot be read");
    if (has_several_keys(BYTES(secret_borrow(room).p, len)))
        return err_set(err, ERR_CONFIG, "the file has several private keys; keep only the one to import");
    if (secret_copy(BYTES(secret_borrow(room).p, len), ret) != 0)
        return secret_fault(len, err);
    return 0;
}

/* With a len of 0, the number gets no leading zeros. */
static bool add_number(struct key_import *k, const EVP_PKEY *key, struct number which, size_t len)
{
    uint8_t *at = secret_write(k->memory) + k->numbers.count * NUMBER_MAX;
    BIGNUM *number = NULL;
    if (EVP_PKEY_get_bn_param(key, which.name, &number) != 1)
        return false;

    if (len == 0)
        len = (size_t)BN_num_bytes(number);
    const bool fits = len <= NUMBER_MAX && BN_bn2binpad(number, at, (int)len) > 0;
    BN_clear_free(number);
    if (fits)
        template_bytes(&k->numbers, which.type, BYTES(at, len));
    return fits;
}

static bool add_numbers(struct key_import *k, const EVP_PKEY *key)
{
    size_t len = key_type_signature_len(k->type) / 2; /* of a private key on a curve */
    if (k->type == KEY_TYPE_ED25519) {
        template_bytes(&k->numbers, CKA_VALUE, BYTES(secret_borrow(k->memory).p, len));
        return EVP_PKEY_get_raw_private_key(key, secret_write(k->memory), &len) == 1;
    }
    if (!key_type_is_rsa(k->type))
        return add_number(k, key, (struct number){CKA_VALUE, OSSL_PKEY_PARAM_PRIV_KEY}, len);

    for (size_t i = 0; i < COUNT_OF(rsa_numbers); i++)
        if (!add_number(k, key, rsa_numbers[i], 0))
            return false;
    return true;
}

int key_import_read(int fd, struct key_import *ret, struct err *err)
{
    CLEANUP_POINTER(secret_free) struct secret *file = NULL;
    TRY(read_file(fd, &file, err));
    if (secret_new(COUNT_OF(rsa_numbers) * NUMBER_MAX, &ret->memory) != 0)
        return err_nomem(err);

    void *key = NULL;
    TRY(key_file_parse_any(file, &key, &ret->type, ret->public, err));
    const bool is_complete = add_numbers(ret, key);
    EVP_PKEY_free(key);
    if (!is_complete)
        return err_set(err, ERR_CONFIG, "the key is damaged; test it with `openssl pkey -check -noout`");
    return 0;
}

int key_import_generate(enum key_type type, struct key_import *ret, struct err *err)
{
    ret->type = type;
    if (secret_new(NUMBER_MAX, &ret->memory) != 0)
        return err_nomem(err);

    EVP_PKEY *key = type == KEY_TYPE_ED25519 ? EVP_PKEY_Q_keygen(NULL, NULL, "ED25519")
                                             : EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    const bool is_complete =
        key != NULL && add_numbers(ret, key) &&
        EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, ret->public, sizeof(ret->public), NULL) == 1;
    EVP_PKEY_free(key);
    return is_complete ? 0 : err_nomem(err);
}

void key_import_done(struct key_import *k)
{
    secret_free(k->memory);
    k->memory = NULL;
}
