/* ed25519: signatures by keys in memory, and their PEM files. */
#include "common/base/file.h"
#include "common/crypto/ec.h"
#include "common/crypto/hash.h"
#include "common/crypto/key_file.h"
#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <pthread.h>
#include <sodium/core.h>
#include <sodium/crypto_sign_ed25519.h>
#include <string.h>

#define SALT_LEN 16
#define PBKDF2_ITERATIONS 600000 /* OpenSSL's default of 2,048 makes guessing a passphrase cheap */

struct ed25519_key {
    EVP_PKEY *pkey;
    uint8_t public[ED25519_PUBLIC_LEN];
};

int ed25519_key_adopt(void *pkey, struct ed25519_key **ret_key)
{
    struct ed25519_key *key = OPENSSL_zalloc(sizeof(*key));
    size_t len = ED25519_PUBLIC_LEN;
    if (key == NULL || EVP_PKEY_get_raw_public_key(pkey, key->public, &len) != 1 || len != ED25519_PUBLIC_LEN) {
        EVP_PKEY_free(pkey);
        OPENSSL_free(key);
        return ERR_INTERNAL;
    }
    key->pkey = pkey;
    *ret_key = key;
    return 0;
}

int ed25519_key_new(struct ed25519_key **ret_key, struct err *err)
{
    EVP_PKEY *pkey = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    if (pkey != NULL && ed25519_key_adopt(pkey, ret_key) == 0)
        return 0;

    TRY(key_file_check_support(KEY_FILE_ED25519, err));
    return err_set(err, ERR_INTERNAL, "cannot generate a key");
}

void ed25519_key_free(struct ed25519_key *key)
{
    if (key == NULL)
        return;
    EVP_PKEY_free(key->pkey);
    OPENSSL_free(key);
}

void ed25519_key_public(const struct ed25519_key *key, uint8_t ret_public[ED25519_PUBLIC_LEN])
{
    memcpy(ret_public, key->public, ED25519_PUBLIC_LEN);
}

int ed25519_key_load(const char *path, struct ed25519_key **ret_key, struct err *err)
{
    void *pkey = NULL;
    TRY(key_file_load(path, KEY_FILE_ED25519, &pkey, NULL, err));
    int rc = ed25519_key_adopt(pkey, ret_key);
    return rc == 0 ? 0 : err_set(err, rc, "%s: the key cannot be used", path);
}

static bool write_encrypted(BIO *bio, const EVP_PKEY *pkey, struct bytes passphrase)
{
    PKCS8_PRIV_KEY_INFO *plain = EVP_PKEY2PKCS8(pkey);
    X509_SIG *encrypted = plain != NULL ? PKCS8_encrypt(-1, EVP_aes_256_cbc(), (const char *)passphrase.p,
                                                        (int)passphrase.len, NULL, SALT_LEN, PBKDF2_ITERATIONS, plain)
                                        : NULL;
    bool ok = encrypted != NULL && PEM_write_bio_PKCS8(bio, encrypted) == 1;
    X509_SIG_free(encrypted);
    PKCS8_PRIV_KEY_INFO_free(plain); /* wipes it */
    return ok;
}

static int save(const struct ed25519_key *key, const struct secret *passphrase, const char *path, struct err *err)
{
    BIO *bio = BIO_new(BIO_s_secmem());
    char *text = NULL;
    if (bio == NULL ||
        !(passphrase != NULL ? write_encrypted(bio, key->pkey, secret_borrow(passphrase))
                             : PEM_write_bio_PKCS8PrivateKey(bio, key->pkey, NULL, NULL, 0, NULL, NULL) == 1)) {
        BIO_free(bio);
        return err_set(err, ERR_INTERNAL, "%s: the key cannot be encoded", path);
    }
    long len = BIO_get_mem_data(bio, &text);
    int rc = file_write_private(path, BYTES((const uint8_t *)text, (size_t)len), err);
    BIO_free(bio); /* secure memory is wiped when it is freed */
    return rc;
}

int ed25519_key_save(const struct ed25519_key *key, const char *path, struct err *err)
{
    return save(key, NULL, path, err);
}

int ed25519_key_save_encrypted(const struct ed25519_key *key, const struct secret *passphrase, const char *path,
                               struct err *err)
{
    return save(key, passphrase, path, err);
}

int ed25519_sign(const struct ed25519_key *key, struct bytes data, uint8_t ret_sig[ED25519_SIGNATURE_LEN])
{
    size_t len = ED25519_SIGNATURE_LEN;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool good = ctx != NULL && EVP_DigestSignInit_ex(ctx, NULL, NULL, NULL, NULL, key->pkey, NULL) == 1 &&
                EVP_DigestSign(ctx, ret_sig, &len, data.p, data.len) == 1 && len == ED25519_SIGNATURE_LEN;
    EVP_MD_CTX_free(ctx);
    return good ? 0 : ERR_INTERNAL;
}

/* ---- verifying
 *
 * Several modules verify the same signature independently: a checkpoint is verified when it arrives, when it is stored
 * and when it is counted. A cache of recent valid signatures spares all but the first the curve arithmetic.
 *
 * The cache is safe because validity depends only on the key, the data and the signature, and an entry is the SHA-256
 * of exactly those three. It holds no invalid signature. Whether the key is trusted is the caller's decision every
 * time. Source: Bitcoin Core's signature cache. */

#define SEEN 1024 /* hashes; a newer one takes the place of an older one that begins alike */

static uint8_t seen[SEEN][HASH_LEN];
static pthread_mutex_t seen_lock = PTHREAD_MUTEX_INITIALIZER;

static uint8_t *place_of(const uint8_t hash[HASH_LEN])
{
    return seen[(hash[0] | hash[1] << 8) % SEEN];
}

static bool was_seen(const uint8_t hash[HASH_LEN])
{
    (void)pthread_mutex_lock(&seen_lock);
    bool was = memcmp(place_of(hash), hash, HASH_LEN) == 0;
    (void)pthread_mutex_unlock(&seen_lock);
    return was;
}

static void remember(const uint8_t hash[HASH_LEN])
{
    (void)pthread_mutex_lock(&seen_lock);
    memcpy(place_of(hash), hash, HASH_LEN);
    (void)pthread_mutex_unlock(&seen_lock);
}

static bool openssl_accepts(const uint8_t public[ED25519_PUBLIC_LEN], struct bytes data, struct bytes sig)
{
    EVP_PKEY *pkey = EVP_PKEY_new_raw_public_key_ex(NULL, "ED25519", NULL, public, ED25519_PUBLIC_LEN);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool good = pkey != NULL && ctx != NULL && EVP_DigestVerifyInit_ex(ctx, NULL, NULL, NULL, NULL, pkey, NULL) == 1 &&
                EVP_DigestVerify(ctx, sig.p, sig.len, data.p, data.len) == 1;
    EVP_MD_CTX_free(ctx);
    EVP_PKEY_free(pkey);
    return good;
}

static bool has_sodium;

static void sodium_start(void)
{
    has_sodium = sodium_init() >= 0;
}

/* libsodium is the faster, and the stricter: it refuses points of small order, which RFC 8032 allows.
 * All releases must agree on each signature, or one member could split the network. So a refusal
 * is OpenSSL's to give. */
static bool is_good(const uint8_t public[ED25519_PUBLIC_LEN], struct bytes data, struct bytes sig)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, sodium_start);
    return (has_sodium && crypto_sign_ed25519_verify_detached(sig.p, data.p, data.len, public) == 0) ||
           openssl_accepts(public, data, sig);
}

int ed25519_verify(const uint8_t public[ED25519_PUBLIC_LEN], struct bytes data, struct bytes sig)
{
    uint8_t hash[HASH_LEN];
    if (sig.len != ED25519_SIGNATURE_LEN)
        return ERR_SIGNATURE;
    struct th *t = th_begin("signature");
    th_add(t, BYTES(public, ED25519_PUBLIC_LEN));
    th_add(t, data);
    th_add(t, sig);
    th_finish(t, hash);
    if (was_seen(hash))
        return 0;
    if (!is_good(public, data, sig))
        return ERR_SIGNATURE;
    remember(hash);
    return 0;
}
