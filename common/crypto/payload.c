/* payload: AES-256-GCM in counted chunks, the last one marked.
 *
 * The counter and the mark are in the nonce, so a chunk that is moved, dropped or appended fails its tag. The first
 * failure ends the payload: nothing more comes out of it. */
#include "common/crypto/payload.h"
#include "common/base/abort_unless.h"
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <pthread.h>

#define KEY_LEN 32
#define NONCE_LEN 12
#define AAD_MAX 4096

struct payload {
    EVP_CIPHER_CTX *ctx; /* holds the key; wiped by its free */
    uint64_t counter;
    bool seal, over;
    size_t aad_len;
    uint8_t aad[];
};

static EVP_CIPHER *cipher; /* fetched once */
static pthread_once_t fetched = PTHREAD_ONCE_INIT;

static void fetch(void)
{
    cipher = EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL);
    ABORT_UNLESS(cipher != NULL);
}

int payload_new(const struct secret *key, struct bytes aad, bool seal, struct payload **ret_p)
{
    if (secret_len(key) != KEY_LEN)
        return ERR_FORMAT;
    if (aad.len > AAD_MAX)
        return ERR_TOO_LONG;
    int once = pthread_once(&fetched, fetch);
    ABORT_UNLESS(once == 0);
    struct payload *p = OPENSSL_zalloc(sizeof(*p) + aad.len);
    if (p == NULL)
        return ERR_NOMEM;
    p->seal = seal;
    p->aad_len = aad.len;
    for (size_t i = 0; i < aad.len; i++)
        p->aad[i] = aad.p[i];
    p->ctx = EVP_CIPHER_CTX_new();
    if (p->ctx == NULL || EVP_CipherInit_ex2(p->ctx, cipher, secret_borrow(key).p, NULL, seal, NULL) != 1) {
        payload_free(p);
        return ERR_INTERNAL;
    }
    *ret_p = p;
    return 0;
}

void payload_free(struct payload *p)
{
    if (p == NULL)
        return;
    EVP_CIPHER_CTX_free(p->ctx);
    OPENSSL_free(p);
}

static void make_nonce(uint64_t counter, bool last, uint8_t ret[NONCE_LEN])
{
    for (unsigned i = 0; i < 8; i++)
        ret[i] = (uint8_t)(counter >> (8 * (7 - i)));
    for (unsigned i = 8; i < NONCE_LEN; i++)
        ret[i] = 0;
    ret[NONCE_LEN - 1] = last;
}

static bool crypt(struct payload *p, struct bytes text, uint8_t *ret_out)
{
    int n = 0;
    if (p->aad_len > 0 && EVP_CipherUpdate(p->ctx, NULL, &n, p->aad, (int)p->aad_len) != 1)
        return false;
    return text.len == 0 ||
           (EVP_CipherUpdate(p->ctx, ret_out, &n, text.p, (int)text.len) == 1 && (size_t)n == text.len);
}

static bool seal_chunk(struct payload *p, struct bytes plain, uint8_t *ret_out)
{
    int n = 0;
    return crypt(p, plain, ret_out) && EVP_CipherFinal_ex(p->ctx, ret_out + plain.len, &n) == 1 && n == 0 &&
           EVP_CIPHER_CTX_ctrl(p->ctx, EVP_CTRL_AEAD_GET_TAG, PAYLOAD_TAG, ret_out + plain.len) == 1;
}

/* Plaintext that fails its tag is wiped before it can be used. */
static bool open_chunk(struct payload *p, struct bytes sealed, uint8_t *ret_out)
{
    int n = 0;
    uint8_t tag[PAYLOAD_TAG], none;
    struct bytes text = BYTES(sealed.p, sealed.len - PAYLOAD_TAG);
    for (size_t i = 0; i < PAYLOAD_TAG; i++)
        tag[i] = sealed.p[text.len + i];
    bool good = EVP_CIPHER_CTX_ctrl(p->ctx, EVP_CTRL_AEAD_SET_TAG, PAYLOAD_TAG, tag) == 1 && crypt(p, text, ret_out) &&
                EVP_CipherFinal_ex(p->ctx, &none, &n) == 1 && n == 0;
    if (!good && text.len > 0)
        wipe(ret_out, text.len);
    return good;
}

int payload_chunk(struct payload *p, struct bytes in, bool last, uint8_t *ret_out)
{
    size_t overhead = p->seal ? 0 : PAYLOAD_TAG;
    bool in_place = !p->over && in.len >= overhead && in.len - overhead <= PAYLOAD_CHUNK &&
                    (last || in.len - overhead == PAYLOAD_CHUNK) && !(last && p->counter > 0 && in.len == overhead);
    if (!in_place) {
        p->over = true;
        return ERR_PAYLOAD;
    }
    uint8_t nonce[NONCE_LEN];
    make_nonce(p->counter, last, nonce);
    bool good = EVP_CipherInit_ex2(p->ctx, NULL, NULL, nonce, p->seal, NULL) == 1 &&
                (p->seal ? seal_chunk(p, in, ret_out) : open_chunk(p, in, ret_out));
    p->over = last || !good;
    p->counter++;
    return good ? 0 : ERR_PAYLOAD;
}
