/* shortcuts: one cipher, a stock of random bytes, copies of one curve, Ed25519 keys from their raw bytes. */
#include "node/token/shortcuts.h"
#include "common/base/secret.h"
#include "common/crypto/hash.h"
#include <dlfcn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <stdint.h>
#include <string.h>

#define SEED_LEN 32
#define PUBLIC_LEN 32
#define PAIRS 2        /* log and mirror */
#define STOCK_LEN 2048 /* a visit takes some 750 */
#define DRAW_MAX 32    /* a mask */

static const uint8_t p256[] = {0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07};
static const uint8_t before_seed[] = {0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06,
                                      0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20}; /* of a PrivateKeyInfo */
static bool are_open;

void shortcuts_open(bool is_open)
{
    are_open = is_open;
}

/* ret_function: the address of a pointer to a function. */
static void find_openssl(const char *name, void *ret_function)
{
    void *symbol = dlsym(RTLD_NEXT, name);
    memcpy(ret_function, &symbol, sizeof(symbol));
}

static EC_GROUP *decode_curve(EC_GROUP **group, const unsigned char **in, long len)
{
    __typeof__(d2i_ECPKParameters) *real = NULL;
    find_openssl("d2i_ECPKParameters", (void *)&real);
    return real != NULL ? real(group, in, len) : NULL;
}

static EVP_PKEY *decode_key(int type, EVP_PKEY **a, const unsigned char **pp, long length)
{
    __typeof__(d2i_PrivateKey) *real = NULL;
    find_openssl("d2i_PrivateKey", (void *)&real);
    return real != NULL ? real(type, a, pp, length) : NULL;
}

/* ---- the cipher. OpenSSL's own answer is a name, which each use looks up anew. */

const EVP_CIPHER *EVP_aes_256_cbc(void)
{
    static EVP_CIPHER *fetched; /* lives as long as the process */
    if (are_open && fetched == NULL)
        fetched = EVP_CIPHER_fetch(NULL, "AES-256-CBC", NULL);
    if (are_open && fetched != NULL)
        return fetched;
    __typeof__(EVP_aes_256_cbc) *real = NULL;
    find_openssl("EVP_aes_256_cbc", (void *)&real);
    return real != NULL ? real() : NULL;
}

/* ---- masks and IVs. They are the generator's output as before, asked for in one piece. The stock lies in the secure
 * heap, as the generator's state does, and what has left it is wiped there. */

int RAND_bytes(unsigned char *buf, int num)
{
    static struct secret *stock; /* lives as long as the process */
    static size_t left;
    if (num < 0)
        return 0;
    size_t len = (size_t)num;
    if (!are_open || len > DRAW_MAX || (stock == NULL && secret_new(STOCK_LEN, &stock) != 0))
        return RAND_bytes_ex(NULL, buf, len, 0);
    if (left < len) {
        left = 0;
        if (RAND_bytes_ex(NULL, secret_write(stock), STOCK_LEN, 0) != 1)
            return 0;
        left = STOCK_LEN;
    }
    left -= len;
    memcpy(buf, secret_write(stock) + left, len);
    wipe(secret_write(stock) + left, len);
    return 1;
}

/* ---- the curve */

EC_GROUP *d2i_ECPKParameters(EC_GROUP **group, const unsigned char **in, long len)
{
    static EC_GROUP *curve; /* lives as long as the process */
    if (!are_open || group != NULL || len != sizeof(p256) || memcmp(*in, p256, sizeof(p256)) != 0)
        return decode_curve(group, in, len);
    if (curve == NULL)
        curve = decode_curve(NULL, &(const unsigned char *){p256}, len);
    EC_GROUP *copy = EC_GROUP_dup(curve);
    if (copy == NULL)
        return decode_curve(group, in, len);
    *in += len;
    return copy;
}

/* ---- the key. To compute its public half takes as long as to sign, so the halves that OpenSSL has computed are kept.
 * Who signs with a wrong one gives the private half away: each is used only with the seed that its hash confirms. */

static struct pair {
    uint8_t public[PUBLIC_LEN], hash[HASH_LEN]; /* of seed and public half */
} pairs[PAIRS];

static void hash_halves(const uint8_t seed[SEED_LEN], const uint8_t public[PUBLIC_LEN], uint8_t ret[HASH_LEN])
{
    uint8_t both[SEED_LEN + PUBLIC_LEN];
    memcpy(both, seed, SEED_LEN);
    memcpy(both + SEED_LEN, public, PUBLIC_LEN);
    sha256(BYTES_OF(both), ret);
    wipe(both, sizeof(both));
}

static EVP_PKEY *from_halves(const uint8_t seed[SEED_LEN], uint8_t public[PUBLIC_LEN])
{
    static EVP_PKEY_CTX *maker; /* lives as long as the process */
    EVP_PKEY *key = NULL;
    OSSL_PARAM halves[] = {OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PRIV_KEY, (void *)(uintptr_t)seed, SEED_LEN),
                           OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, public, PUBLIC_LEN), OSSL_PARAM_END};
    if (maker == NULL)
        maker = EVP_PKEY_CTX_new_from_name(NULL, "ED25519", NULL);
    bool is_made = maker != NULL && EVP_PKEY_fromdata_init(maker) == 1 &&
                   EVP_PKEY_fromdata(maker, &key, EVP_PKEY_KEYPAIR, halves) == 1;
    return is_made ? key : NULL;
}

static EVP_PKEY *key_of(const uint8_t seed[SEED_LEN])
{
    static unsigned met;
    struct pair p;
    for (size_t i = 0; i < PAIRS; i++) {
        hash_halves(seed, pairs[i].public, p.hash);
        if (CRYPTO_memcmp(p.hash, pairs[i].hash, HASH_LEN) == 0)
            return from_halves(seed, pairs[i].public);
    }
    EVP_PKEY *key = EVP_PKEY_new_raw_private_key_ex(NULL, "ED25519", NULL, seed, SEED_LEN);
    if (key != NULL && EVP_PKEY_get_raw_public_key(key, p.public, &(size_t){PUBLIC_LEN}) == 1) {
        hash_halves(seed, p.public, p.hash);
        pairs[met++ % PAIRS] = p;
    }
    return key;
}

EVP_PKEY *d2i_PrivateKey(int type, EVP_PKEY **a, const unsigned char **pp, long length)
{
    if (!are_open || type != EVP_PKEY_ED25519 || a != NULL || length != sizeof(before_seed) + SEED_LEN ||
        memcmp(*pp, before_seed, sizeof(before_seed)) != 0)
        return decode_key(type, a, pp, length);
    EVP_PKEY *key = key_of(*pp + sizeof(before_seed));
    if (key == NULL)
        return decode_key(type, a, pp, length);
    *pp += length;
    return key;
}
