/* visit_baseline: the CPU time of exactly the operations that one visit needs, with nothing around them.
 *
 *   visit_baseline TOKEND.YAML FILE      any node's token; a new file on the disk of the nodes' stores
 *
 * Each line of standard input is "raw|token COUNT LINKS BEFORE AFTER"; the answer is microseconds for one such visit.
 * It is shown LINKS receipts, BEFORE of them of the stage before, and the next stage has AFTER members.
 *
 *   | operation                                            | how often      | raw         | token               |
 *   | the quote: ECDSA P-256 verified                      | 1              | OpenSSL     | the same            |
 *   | a receipt: Ed25519 verified                          | LINKS          | libsodium   | the same            |
 *   | a key from ECDH: for the share, for the session      | 2              | OpenSSL     | 2 C_DeriveKey       |
 *   | the share unwrapped, and wrapped                     | 1              | OpenSSL     | C_UnwrapKey, C_Wrap |
 *   | a tag from a neighbour's ECDH, which was done before | BEFORE + AFTER | OpenSSL     | C_DeriveKey         |
 *   | a lock: one block encrypted; a tag wrapped           | BEFORE; AFTER  | OpenSSL     | C_Encrypt; C_Wrap   |
 *   | the checkpoint: Ed25519 signed                       | 1              | OpenSSL     | C_Sign              |
 *   | the entry: appended to a file, and fdatasync         | 1              |             |                     |
 *
 * Keys and contexts are made beforehand and the processor's caches are warm, as no visit finds them. The token is used
 * as cheaply as tokend knows how, which lowers that floor: with session copies of its keys. What is derived is
 * destroyed again. */
#include "node/tokend/release_ops.h"
#include <fcntl.h>
#include <openssl/evp.h>
#include <sodium/core.h>
#include <sodium/crypto_sign_ed25519.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define ENTRY_LEN 340
#define TEXT_LEN 128 /* a quote, a checkpoint */
#define KEY_LEN 32
#define WRAPPED_LEN 40

struct shape {
    unsigned long links, before, after;
};

static const uint8_t text[ENTRY_LEN], context[HASH_LEN];
static struct err err;
static int file;

static void need(bool good, const char *what)
{
    if (good)
        return;
    (void)fprintf(stderr, "floor: %s failed %s\n", what, err.text);
    _exit(1);
}

/* ---- in OpenSSL */

static struct {
    EVP_PKEY_CTX *verify, *derive;
    EVP_MD_CTX *sign;
    EVP_CIPHER_CTX *cbc, *wrap;
    uint8_t quote[EC_SIGNATURE_DER_MAX], receipt[ED25519_SIGNATURE_LEN], log[ED25519_PUBLIC_LEN];
    size_t quote_len;
    uint8_t z[KEY_LEN], sealed[WRAPPED_LEN];
} raw;

static void raw_cipher(EVP_CIPHER_CTX *c, const uint8_t *key, int encrypts, struct bytes in, uint8_t *ret)
{
    static const uint8_t zeros[16];
    int len = 0;
    need(EVP_CipherInit_ex2(c, NULL, key, c == raw.cbc ? zeros : NULL, encrypts, NULL) == 1 &&
             EVP_CipherUpdate(c, ret, &len, in.p, (int)in.len) == 1 && len >= KEY_LEN,
         "AES");
}

static void raw_expand(uint8_t ret[KEY_LEN])
{
    raw_cipher(raw.cbc, raw.z, 1, BYTES_OF(context), ret);
}

static void raw_derive(uint8_t ret[KEY_LEN])
{
    need(EVP_PKEY_derive(raw.derive, raw.z, &(size_t){KEY_LEN}) == 1, "ECDH");
    raw_expand(ret);
}

static void raw_sign(uint8_t ret[ED25519_SIGNATURE_LEN])
{
    need(EVP_DigestSignInit(raw.sign, NULL, NULL, NULL, NULL) == 1 &&
             EVP_DigestSign(raw.sign, ret, &(size_t){ED25519_SIGNATURE_LEN}, text, TEXT_LEN) == 1,
         "Ed25519");
}

static void raw_release(const struct shape *s)
{
    uint8_t kek[KEY_LEN], key[KEY_LEN], share[WRAPPED_LEN], out[ED25519_SIGNATURE_LEN];
    raw_derive(kek);
    raw_derive(key);
    raw_cipher(raw.wrap, key, 0, BYTES_OF(raw.sealed), share);
    raw_cipher(raw.wrap, kek, 1, BYTES(share, KEY_LEN), out);
    for (unsigned long i = 0; i < s->before + s->after; i++) {
        raw_expand(key);
        if (i < s->before)
            raw_cipher(raw.cbc, key, 1, BYTES_OF(context), out);
        else
            raw_cipher(raw.wrap, kek, 1, BYTES_OF(key), out);
    }
    raw_sign(out);
}

static void raw_open(void)
{
    uint8_t key[KEY_LEN];
    EVP_PKEY *own = ec_pkey_new(), *peer = ec_pkey_new(), *log = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    need(own != NULL && peer != NULL && log != NULL && sodium_init() >= 0, "making keys");
    raw.verify = EVP_PKEY_CTX_new_from_pkey(NULL, own, NULL);
    raw.derive = EVP_PKEY_CTX_new_from_pkey(NULL, own, NULL);
    raw.sign = EVP_MD_CTX_new();
    raw.cbc = EVP_CIPHER_CTX_new();
    raw.wrap = EVP_CIPHER_CTX_new();
    raw.quote_len = sizeof(raw.quote);
    need(EVP_PKEY_sign_init(raw.verify) == 1 &&
             EVP_PKEY_sign(raw.verify, raw.quote, &raw.quote_len, context, HASH_LEN) == 1 &&
             EVP_PKEY_verify_init(raw.verify) == 1 && EVP_PKEY_derive_init(raw.derive) == 1 &&
             EVP_PKEY_derive_set_peer(raw.derive, peer) == 1 &&
             EVP_DigestSignInit(raw.sign, NULL, NULL, NULL, log) == 1 &&
             EVP_PKEY_get_raw_public_key(log, raw.log, &(size_t){ED25519_PUBLIC_LEN}) == 1 &&
             EVP_CipherInit_ex2(raw.cbc, EVP_aes_256_cbc(), NULL, NULL, 1, NULL) == 1 &&
             EVP_CipherInit_ex2(raw.wrap, EVP_aes_256_wrap(), NULL, NULL, 1, NULL) == 1,
         "making contexts");
    raw_sign(raw.receipt);
    raw_derive(key);
    raw_cipher(raw.wrap, key, 1, BYTES_OF(context), raw.sealed);
}

/* ---- in the token */

static struct vault vault;
static uint8_t token_sealed[WRAPPED_LEN];

static struct key_handle token_derive(enum key key, enum derived_use use)
{
    const struct derivation d = {vault.p.dialect.profile, key, vault.keys.public[KEY_IDENTITY], context, use};
    struct key_handle made = {0};
    need(release_ops_token.derive(&vault, &d, &made, &err) == 0, "deriving");
    return made;
}

static void token_wrap(struct key_handle kek, struct key_handle what, uint8_t ret[WRAPPED_LEN])
{
    need(release_ops_token.wrap(&vault, kek, what, ret, WRAPPED_LEN, &err) == 0, "wrapping");
    release_ops_token.drop(&vault, &what);
}

static void token_release(const struct shape *s)
{
    uint8_t out[ED25519_SIGNATURE_LEN];
    struct key_handle kek = token_derive(KEY_KEM, USE_WRAP), key = token_derive(KEY_SEAL, USE_UNWRAP), share = {0};
    need(release_ops_token.unwrap(&vault, key, BYTES_OF(token_sealed), &share, &err) == 0, "unwrapping");
    token_wrap(kek, share, out);
    release_ops_token.drop(&vault, &key);
    for (unsigned long i = 0; i < s->before; i++) {
        key = token_derive(KEY_PEER, USE_ENCRYPT);
        need(release_ops_token.lock(&vault, key, bytes_str("a"), bytes_str("b"), out, &err) == 0, "locking");
        release_ops_token.drop(&vault, &key);
    }
    for (unsigned long i = 0; i < s->after; i++)
        token_wrap(kek, token_derive(KEY_PEER, USE_EXPORT), out);
    release_ops_token.drop(&vault, &kek);
    need(vault_sign(&vault, KEY_LOG, BYTES(text, TEXT_LEN), out, &err) == 0, "signing");
}

static void token_open(const char *path)
{
    static struct tokend_config c;
    need(secret_setup(&err) == 0 && tokend_config_load(path, &c, &err) == 0 && vault_open(&c, &vault, &err) == 0,
         "opening the token");
    struct key_handle key = token_derive(KEY_SEAL, USE_WRAP);
    token_wrap(key, token_derive(KEY_PEER, USE_EXPORT), token_sealed);
    release_ops_token.drop(&vault, &key);
}

/* ---- a visit */

static void visit(const struct shape *s, void (*release)(const struct shape *s))
{
    need(EVP_PKEY_verify(raw.verify, raw.quote, raw.quote_len, context, HASH_LEN) == 1, "the quote");
    for (unsigned long i = 0; i < s->links; i++)
        need(crypto_sign_ed25519_verify_detached(raw.receipt, text, TEXT_LEN, raw.log) == 0, "a receipt");
    release(s);
    need(write(file, text, ENTRY_LEN) == ENTRY_LEN && fdatasync(file) == 0, "writing");
}

static double processor_us(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static double measure(char *line)
{
    bool is_raw = strncmp(line, "raw ", 4) == 0;
    char *at = line + strcspn(line, " ");
    struct shape s;
    unsigned long count = strtoul(at, &at, 10);
    s.links = strtoul(at, &at, 10);
    s.before = strtoul(at, &at, 10);
    s.after = strtoul(at, &at, 10);
    need(count > 0, "reading a line");
    double from = processor_us();
    for (unsigned long i = 0; i < count; i++)
        visit(&s, is_raw ? raw_release : token_release);
    return (processor_us() - from) / (double)count;
}

int main(int argc, char **argv)
{
    char line[128];
    if (argc != 3) {
        (void)fputs("usage: visit_baseline TOKEND.YAML FILE\n", stderr);
        return 2;
    }
    file = open(argv[2], O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0600);
    need(file >= 0, "making the file");
    token_open(argv[1]);
    raw_open();
    while (fgets(line, sizeof(line), stdin) != NULL)
        need(printf("%.1f\n", measure(line)) > 0 && fflush(stdout) == 0, "printing");
    _exit(0); /* a module is loaded (pkcs11.h) */
}
