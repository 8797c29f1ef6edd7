/* key_file: hands PEM and DER to OpenSSL's decoder. */
#include "common/crypto/key_file.h"
#include "common/base/file.h"
#include "common/base/prefix.h"
#include "common/base/yaml.h"
#include "common/crypto/ec.h"
#include <openssl/core_names.h>
#include <openssl/decoder.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#define CHAIN_MAX 16
#define PUBLIC_FILE_MAX (64u * 1024u)
#define FORMS "in DER, or in PEM that is saved as UTF-8"

static const struct {
    const char *name, *type, *make;
} kinds[] = {
    [KEY_FILE_P256] = {"P-256", "EC", "openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out NEW"},
    [KEY_FILE_ED25519] = {"Ed25519", "ED25519", "openssl genpkey -algorithm ed25519 -out NEW"},
};

/* ---- private keys */

struct asking {
    const char *path;
    key_file_ask ask; /* may be NULL */
    struct err *err;
    bool is_encrypted;
    int rc; /* of ask */
    struct secret *passphrase;
};

/* OpenSSL calls this for an encrypted key, perhaps several times. Its default would prompt at the terminal. */
static int on_passphrase(char *out, int size, [[maybe_unused]] int writing, void *arg)
{
    struct asking *a = arg;
    if (!a->is_encrypted && a->ask != NULL)
        a->rc = a->ask(a->path, &a->passphrase, a->err);
    a->is_encrypted = true;
    if (a->passphrase == NULL || size < 0 || secret_len(a->passphrase) > (size_t)size)
        return -1;

    memcpy(out, secret_borrow(a->passphrase).p, secret_len(a->passphrase));
    return (int)secret_len(a->passphrase);
}

/* A form, structure or type that is NULL stands for any. */
static EVP_PKEY *decode(struct bytes data, const char *form, const char *structure, const char *type, int selection,
                        struct asking *a)
{
    EVP_PKEY *key = NULL;
    OSSL_DECODER_CTX *decoder = OSSL_DECODER_CTX_new_for_pkey(&key, form, structure, type, selection, NULL, NULL);
    if (decoder != NULL && data.len > 0 && OSSL_DECODER_CTX_set_pem_password_cb(decoder, on_passphrase, a) == 1)
        (void)OSSL_DECODER_from_data(decoder, &data.p, &data.len);

    OSSL_DECODER_CTX_free(decoder);
    return key;
}

/* The decoder would read PEM into memory that is not locked, and would stop at a block that is not the key. */
static EVP_PKEY *parse_private(const struct secret *file, enum key_file_kind likely, struct asking *a)
{
    struct bytes der = secret_borrow(file);
    uint8_t *block = NULL;
    long len = 0;
    if (bytes_contain(der, "-----BEGIN ")) {
        BIO *bio = BIO_new_mem_buf(der.p, (int)der.len);
        const bool is_read = bio != NULL && PEM_bytes_read_bio_secmem(&block, &len, NULL, PEM_STRING_EVP_PKEY, bio,
                                                                      on_passphrase, a) == 1;
        BIO_free(bio);
        if (!is_read)
            return NULL;
        der = BYTES(block, (size_t)len);
    }

    /* A workload reads its key at every start, and OpenSSL 3.0 is much faster when it is told what we write. */
    EVP_PKEY *key = decode(der, "DER", "PrivateKeyInfo", kinds[likely].type, EVP_PKEY_KEYPAIR, a);
    if (key == NULL)
        key = decode(der, "DER", NULL, NULL, EVP_PKEY_KEYPAIR, a);

    OPENSSL_secure_clear_free(block, (size_t)len);
    return key;
}

int key_file_check_support(enum key_file_kind kind, struct err *err)
{
    EVP_KEYMGMT *support = EVP_KEYMGMT_fetch(NULL, kinds[kind].type, NULL);
    const bool is_supported = support != NULL;
    EVP_KEYMGMT_free(support);
    ERR_clear_error();
    if (is_supported)
        return 0;
    return err_set(err, ERR_CONFIG,
                   "this command needs %s, which OpenSSL's configuration on this machine does not offer. A validated "
                   "FIPS provider may lack it. Name a configuration that allows the default provider in OPENSSL_CONF",
                   kinds[kind].name);
}

static int refuse_key(const struct asking *a, enum key_file_kind kind, struct err *err)
{
    if (a->rc != 0)
        return a->rc;
    TRY(key_file_check_support(kind, err));
    if (!a->is_encrypted)
        return err_set(err, ERR_CONFIG,
                       "%s: not a private key " FORMS "; check the path. To generate a new key (%s), run: %s", a->path,
                       kinds[kind].name, kinds[kind].make);
    if (a->ask != NULL)
        return err_set(err, ERR_CONFIG, "%s: the passphrase is wrong, or the file is damaged", a->path);
    return err_set(err, ERR_CONFIG,
                   "%s: an encrypted private key, but passphrases are not supported for this key; decrypt it: openssl "
                   "pkey -in %s -out NEW",
                   a->path, a->path);
}

static int check_kind(const char *path, enum key_file_kind kind, const EVP_PKEY *key, struct err *err)
{
    char group[32] = "";
    const char *type = EVP_PKEY_get0_type_name(key);
    if (EVP_PKEY_is_a(key, "EC") != 1)
        WORDS_COPY(group, type != NULL ? type : "another");
    else if (EVP_PKEY_get_group_name(key, group, sizeof(group), NULL) != 1)
        (void)snprintf(group, sizeof(group), "EC");

    bool fits = kind == KEY_FILE_ED25519 ? EVP_PKEY_is_a(key, "ED25519") == 1
                                         : str_equal(group, "prime256v1") || str_equal(group, "P-256");
    if (fits)
        return 0;
    return err_set(err, ERR_CONFIG, "%s: a private key of type %s, where %s is needed; to generate one, run: %s", path,
                   group, kinds[kind].name, kinds[kind].make);
}

/* Frees `file`. */
static int take_key(struct secret *file, const char *path, enum key_file_kind kind, key_file_ask ask, void **ret_pkey,
                    struct err *err)
{
    struct asking a = {.path = path, .ask = ask, .err = err};
    EVP_PKEY *key = parse_private(file, kind, &a);
    secret_free(a.passphrase);
    secret_free(file);
    ERR_clear_error();
    if (key == NULL)
        return refuse_key(&a, kind, err);

    int rc = check_kind(path, kind, key, err);
    if (rc == 0)
        *ret_pkey = key;
    else
        EVP_PKEY_free(key);
    return rc;
}

int key_file_load_asking(const char *path, enum key_file_kind kind, key_file_ask ask, void **ret_pkey,
                         unsigned *ret_uid, struct err *err)
{
    struct secret *file = NULL;
    TRY(file_read_private(path, &file, ret_uid, err));
    return take_key(file, path, kind, ask, ret_pkey, err);
}

int key_file_load_workload(const char *path, void **ret_pkey, unsigned *ret_uid, struct err *err)
{
    struct secret *file = NULL;
    TRY(file_read_workload_key(path, &file, ret_uid, err));
    return take_key(file, path, KEY_FILE_P256, NULL, ret_pkey, err);
}

int key_file_load(const char *path, enum key_file_kind kind, void **ret_pkey, unsigned *ret_uid, struct err *err)
{
    return key_file_load_asking(path, kind, NULL, ret_pkey, ret_uid, err);
}

/* ---- keys of the types in key_type.h */

static bool identify(EVP_PKEY *key, enum key_type *ret_type, uint8_t ret_public[KEY_TYPE_PUBLIC_MAX])
{
    /* key_type_from_spki accepts only one encoding of each key, so convert the key to that. */
    if (EVP_PKEY_is_a(key, "EC")) {
        (void)EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "uncompressed");
        (void)EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_ENCODING, "named_curve");
    }

    unsigned char *spki = NULL;
    struct bytes public;
    int len = i2d_PUBKEY(key, &spki);
    bool fits = len > 0 && key_type_from_spki(BYTES(spki, (size_t)len), ret_type, &public) == 0;
    if (fits)
        memcpy(ret_public, public.p, public.len);

    OPENSSL_free(spki);
    return fits;
}

int key_file_parse_any(const struct secret *file, void **ret_pkey, enum key_type *ret_type,
                       uint8_t ret_public[KEY_TYPE_PUBLIC_MAX], struct err *err)
{
    struct asking a = {0};
    EVP_PKEY *key = parse_private(file, KEY_FILE_P256, &a);
    const bool fits = key != NULL && identify(key, ret_type, ret_public);
    ERR_clear_error();

    if (key == NULL && a.is_encrypted)
        return err_set(err, ERR_CONFIG,
                       "the file is an encrypted private key; use the output of `openssl pkey -in FILE`");
    if (key == NULL)
        return err_set(err, ERR_CONFIG,
                       "the file is not a private key " FORMS
                       "; convert it (manual: guides/signing.md, Import an existing key)");
    if (!fits) {
        EVP_PKEY_free(key);
        return err_set(err, ERR_CONFIG, "the key's type must be " KEY_TYPE_NAMES ", and RSA's exponent 65537");
    }
    *ret_pkey = key;
    return 0;
}

int key_file_public(const char *path, enum key_type *ret_type, uint8_t ret_public[KEY_TYPE_PUBLIC_MAX], struct err *err)
{
    struct buf file = {0};
    TRY(file_read(path, PUBLIC_FILE_MAX, &file, err));
    EVP_PKEY *key = decode(buf_view(&file), NULL, NULL, NULL, EVP_PKEY_PUBLIC_KEY, &(struct asking){0});
    const bool fits = key != NULL && identify(key, ret_type, ret_public);

    EVP_PKEY_free(key);
    buf_done(&file);
    ERR_clear_error();

    if (!fits)
        return err_set(err, ERR_CONFIG, "%s: not a public key (" KEY_TYPE_NAMES ") " FORMS, path);
    return 0;
}

/* ---- certificates */

/* Finds the leaf: the one certificate that issued none of the others. The chain may be in either order. */
static X509 *find_leaf(X509 *const *all, size_t count)
{
    X509 *found = NULL;
    for (size_t i = 0; i < count; i++) {
        bool issuer = false;
        for (size_t j = 0; j < count; j++)
            issuer = issuer || (j != i && X509_check_issued(all[i], all[j]) == X509_V_OK);
        if (issuer)
            continue;
        if (found != NULL)
            return NULL; /* two unrelated certificates */
        found = all[i];
    }
    return found;
}

static int read_leaf(struct bytes text, void **ret_x509, struct err *err)
{
    X509 *all[CHAIN_MAX] = {NULL};
    size_t count = 0;

    BIO *bio = BIO_new_mem_buf(text.p, (int)text.len);
    for (; bio != NULL && count < CHAIN_MAX; count++) {
        all[count] = PEM_read_bio_X509(bio, NULL, on_passphrase, &(struct asking){0});
        if (all[count] == NULL)
            break;
    }
    BIO_free(bio);

    X509 *found = find_leaf(all, count);
    if (found != NULL && X509_up_ref(found) == 1)
        *ret_x509 = found;
    for (size_t i = 0; i < count; i++)
        X509_free(all[i]);

    if (found != NULL)
        return 0;
    if (count == 0)
        return err_set(err, ERR_CONFIG, "not a certificate " FORMS "; give the path of the certificate file");
    return err_set(err, ERR_CONFIG, "%zu certificates that do not form a chain; keep only the one to use", count);
}

int key_file_certificate(struct bytes file, void **ret_x509, struct err *err)
{
    const uint8_t *p = file.p;
    X509 *x = file.len > 0 && file.p[0] == 0x30 ? d2i_X509(NULL, &p, (long)file.len) : NULL;
    if (x != NULL && p == file.p + file.len) {
        *ret_x509 = x;
        return 0;
    }
    X509_free(x);

    const int rc = read_leaf(file, ret_x509, err);
    ERR_clear_error();
    return rc;
}
