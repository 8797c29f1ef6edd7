/* recovery_key: reads and writes the PKCS#8 blocks. Those of the seed need no ML-KEM in OpenSSL. */
#include "orchestrator/admin/key/recovery_key.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/normalize.h"
#include "common/crypto/key_file.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/client/terminal.h"
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define URI_SCHEME "pkcs11:"
#define MLKEM_768_OID "2.16.840.1.101.3.4.4.2"
#define SEED_TAG 0x80 /* the choice `seed [0] OCTET STRING` */
#define PBKDF2_SALT_LEN 16
#define PBKDF2_ITERATIONS 600000

#ifdef WITHOUT_TOKENS
int recovery_key_open_uri(const char *uri, [[maybe_unused]] bool generates, struct opened_recovery_key *,
                          struct err *err)
{
    return user_key_open_uri(uri, NULL, err); /* it explains the lack */
}
#endif

static bool is_uri(const char *key)
{
    return strncasecmp(key, URI_SCHEME, strlen(URI_SCHEME)) == 0;
}

static int ecdh_in_memory(void *holder, const uint8_t peer[EC_POINT_LEN], struct secret **ret_z, struct err *err)
{
    int rc = ec_ecdh(holder, BYTES(peer, EC_POINT_LEN), ret_z);
    if (rc != 0)
        return err_set(err, rc, "the key agreement failed");
    return 0;
}

static void close_in_memory(void *holder)
{
    ec_key_free(holder);
}

static int adopt(void *pkey, struct opened_recovery_key *ret, struct err *err)
{
    struct ec_key *key = NULL;
    if (pkey == NULL || ec_key_adopt(pkey, &key) != 0)
        return err_set(err, ERR_INTERNAL, "the P-256 key cannot be used");

    ec_key_point(key, ret->private.point);
    ret->private.ecdh = ecdh_in_memory;
    ret->private.holder = key;
    ret->close = close_in_memory;
    return 0;
}

void recovery_key_close(struct opened_recovery_key *k)
{
    if (k->private.holder != NULL)
        k->close(k->private.holder);
    secret_free(k->private.mlkem_seed);
    *k = (struct opened_recovery_key){.close = NULL};
}

/* ---- writing */

static PKCS8_PRIV_KEY_INFO *encode_seed(const struct secret *seed)
{
    PKCS8_PRIV_KEY_INFO *info = PKCS8_PRIV_KEY_INFO_new();
    ASN1_OBJECT *oid = OBJ_txt2obj(MLKEM_768_OID, 1);
    uint8_t *value = OPENSSL_malloc(2 + MLKEM_SEED_LEN);
    if (info != NULL && oid != NULL && value != NULL) {
        value[0] = SEED_TAG;
        value[1] = MLKEM_SEED_LEN;
        memcpy(value + 2, secret_borrow(seed).p, MLKEM_SEED_LEN);
        if (PKCS8_pkey_set0(info, oid, 0, V_ASN1_UNDEF, NULL, value, 2 + MLKEM_SEED_LEN) == 1)
            return info;
    }

    OPENSSL_clear_free(value, 2 + MLKEM_SEED_LEN);
    ASN1_OBJECT_free(oid);
    PKCS8_PRIV_KEY_INFO_free(info);
    return NULL;
}

/* Takes over `info`, which may be NULL. */
static bool write_block(BIO *bio, PKCS8_PRIV_KEY_INFO *info, const struct secret *passphrase)
{
    X509_SIG *encrypted = NULL;
    bool is_written = false;
    if (info != NULL && passphrase == NULL) {
        is_written = PEM_write_bio_PKCS8_PRIV_KEY_INFO(bio, info) == 1;
    } else if (info != NULL) {
        encrypted = PKCS8_encrypt(-1, EVP_aes_256_cbc(), (const char *)secret_borrow(passphrase).p,
                                  (int)secret_len(passphrase), NULL, PBKDF2_SALT_LEN, PBKDF2_ITERATIONS, info);
        is_written = encrypted != NULL && PEM_write_bio_PKCS8(bio, encrypted) == 1;
    }

    X509_SIG_free(encrypted);
    PKCS8_PRIV_KEY_INFO_free(info); /* wipes it */
    return is_written;
}

/* pkey or seed may be NULL. */
static int save(const char *path, const EVP_PKEY *pkey, const struct secret *seed, const struct secret *passphrase,
                struct err *err)
{
    BIO *bio = BIO_new(BIO_s_secmem());
    char *text = NULL;
    bool is_encoded = bio != NULL;
    if (is_encoded && pkey != NULL)
        is_encoded = write_block(bio, EVP_PKEY2PKCS8(pkey), passphrase);
    if (is_encoded && seed != NULL)
        is_encoded = write_block(bio, encode_seed(seed), passphrase);
    long len = is_encoded ? BIO_get_mem_data(bio, &text) : 0;

    int rc;
    if (len > 0)
        rc = file_write_private(path, BYTES(text, (size_t)len), err);
    else
        rc = err_set(err, ERR_INTERNAL, "%s: the key cannot be encoded", path);
    BIO_free(bio);
    return rc;
}

static int create_parts(const struct recovery_key_source *source, const struct secret *passphrase,
                        struct opened_recovery_key *ret, struct err *err)
{
    const struct secret *seed = ret->private.mlkem_seed;
    if (is_uri(source->key)) {
        TRY(recovery_key_open_uri(source->key, true, ret, err));
    } else {
        EVP_PKEY *pkey = ec_pkey_new();
        TRY(adopt(pkey, ret, err));
        TRY(save(source->key, pkey, source->mlkem_key == NULL ? seed : NULL, passphrase, err));
    }

    if (source->mlkem_key == NULL)
        return 0;
    return save(source->mlkem_key, NULL, seed, passphrase, err);
}

int recovery_key_create(const struct recovery_key_source *source, bool wants_mlkem, bool asks_passphrase,
                        struct opened_recovery_key *ret, struct err *err)
{
    const char *const files[] = {is_uri(source->key) ? NULL : source->key, source->mlkem_key};
    const char *first = files[0] != NULL ? files[0] : files[1];
    struct secret *passphrase = NULL;
    *ret = (struct opened_recovery_key){.close = NULL};

    for (size_t i = 0; i < COUNT_OF(files); i++)
        if (files[i] != NULL && access(files[i], F_OK) == 0)
            return err_set(err, ERR_USAGE, "%s exists, and a key is never overwritten: name a new file", files[i]);

    if (files[1] != NULL || (files[0] != NULL && wants_mlkem)) {
        TRY(mlkem_require(err));
        if (secret_random(MLKEM_SEED_LEN, &ret->private.mlkem_seed) != 0)
            return err_nomem(err);
    }

    if (first != NULL && asks_passphrase)
        TRY(user_key_new_passphrase(first, &passphrase, err));
    int rc = create_parts(source, passphrase, ret, err);
    secret_free(passphrase);
    return rc;
}

/* ---- reading */

static struct secret *typed; /* during recovery_key_open, so that a file's passphrase is typed only once */

static int ask_passphrase(const char *path, struct secret **ret, struct err *err)
{
    if (typed == NULL && terminal_secret("Passphrase for ", path, &typed) != 0)
        return err_set(err, ERR_CONFIG, "%s is encrypted: type its passphrase on a terminal", path);
    if (secret_copy(secret_borrow(typed), ret) != 0)
        return err_nomem(err);
    return 0;
}

static void forget_passphrase(void)
{
    secret_free(typed);
    typed = NULL;
}

/* *ret stays NULL for a block that is not PKCS#8. */
static int decode_block(const char *path, const char *label, struct bytes der, PKCS8_PRIV_KEY_INFO **ret,
                        struct err *err)
{
    struct secret *passphrase = NULL;
    if (str_equal(label, PEM_STRING_PKCS8INF))
        *ret = d2i_PKCS8_PRIV_KEY_INFO(NULL, &der.p, (long)der.len);
    if (!str_equal(label, PEM_STRING_PKCS8))
        return 0;

    TRY(ask_passphrase(path, &passphrase, err));
    X509_SIG *encrypted = d2i_X509_SIG(NULL, &der.p, (long)der.len);
    if (encrypted != NULL)
        *ret = PKCS8_decrypt(encrypted, (const char *)secret_borrow(passphrase).p, (int)secret_len(passphrase));
    X509_SIG_free(encrypted);
    secret_free(passphrase);

    if (*ret == NULL)
        return err_set(err, ERR_CONFIG, "%s: the passphrase is wrong, or the file is damaged", path);
    return 0;
}

static int take_seed(const PKCS8_PRIV_KEY_INFO *info, struct secret **ret, struct err *err)
{
    const ASN1_OBJECT *oid = NULL;
    const uint8_t *value = NULL;
    char name[sizeof(MLKEM_768_OID) + 1] = "";
    int len = 0;
    if (PKCS8_pkey_get0(&oid, &value, &len, NULL, info) != 1 || OBJ_obj2txt(name, sizeof(name), oid, 1) <= 0)
        return 0;

    bool is_seed = len == 2 + MLKEM_SEED_LEN && value[0] == SEED_TAG && value[1] == MLKEM_SEED_LEN;
    if (!str_equal(name, MLKEM_768_OID) || !is_seed)
        return 0;
    if (secret_copy(BYTES(value + 2, MLKEM_SEED_LEN), ret) != 0)
        return err_nomem(err);
    return 0;
}

static int find_seed(const char *path, BIO *bio, struct secret **ret, struct err *err)
{
    char *label = NULL, *header = NULL;
    uint8_t *der = NULL;
    long len = 0;
    int rc = 0;
    while (rc == 0 && *ret == NULL && PEM_read_bio_ex(bio, &label, &header, &der, &len, PEM_FLAG_SECURE) == 1) {
        PKCS8_PRIV_KEY_INFO *info = NULL;
        rc = decode_block(path, label, BYTES(der, (size_t)len), &info, err);
        if (info != NULL)
            rc = take_seed(info, ret, err);

        PKCS8_PRIV_KEY_INFO_free(info);
        OPENSSL_secure_free(label);
        OPENSSL_secure_free(header);
        OPENSSL_secure_clear_free(der, (size_t)len);
    }
    ERR_clear_error();
    return rc;
}

/* *ret stays NULL if the file has no seed. */
static int read_seed(const char *path, struct secret **ret, struct err *err)
{
    struct secret *file = NULL, *text = NULL;
    TRY(file_read_private(path, &file, NULL, err));

    bool is_text = normalize_secret(file, &text, NULL) == 0;
    BIO *bio = is_text ? BIO_new_mem_buf(secret_borrow(text).p, (int)secret_len(text)) : NULL;
    int rc = bio != NULL ? find_seed(path, bio, ret, err) : 0;

    BIO_free(bio);
    secret_free(text);
    secret_free(file);
    return rc;
}

static int open_parts(const struct recovery_key_source *source, struct opened_recovery_key *ret, struct err *err)
{
    void *pkey = NULL;
    if (is_uri(source->key)) {
        TRY(recovery_key_open_uri(source->key, false, ret, err));
    } else {
        TRY(key_file_load_asking(source->key, KEY_FILE_P256, ask_passphrase, &pkey, NULL, err));
        TRY(adopt(pkey, ret, err));
    }

    if (source->mlkem_key == NULL)
        return is_uri(source->key) ? 0 : read_seed(source->key, &ret->private.mlkem_seed, err);

    /* The seed's own file may have another passphrase. */
    forget_passphrase();
    TRY(read_seed(source->mlkem_key, &ret->private.mlkem_seed, err));
    if (ret->private.mlkem_seed == NULL)
        return err_set(err, ERR_CONFIG, "%s has no ML-KEM-768 key in the seed-only form of PKCS#8", source->mlkem_key);
    return 0;
}

int recovery_key_open(const struct recovery_key_source *source, struct opened_recovery_key *ret, struct err *err)
{
    *ret = (struct opened_recovery_key){.close = NULL};
    int rc = open_parts(source, ret, err);
    forget_passphrase();
    return rc;
}
