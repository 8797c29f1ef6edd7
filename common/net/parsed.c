/* parsed: certificates from their bytes, each parsed once.
 *
 * OpenSSL 3.0 sets up all its decoders for each certificate's key, which costs more than to verify
 * a signature, and a node meets the same few at every connection. Only the parsed form is kept, never a verdict. */
#include "common/net/identity.h"
#include <openssl/err.h>
#include <openssl/x509.h>
#include <stdatomic.h>
#include <string.h>

#define PLACES 128 /* a newer one takes the place of an older one whose hash begins alike */

static struct place {
    atomic_bool is_taken; /* nobody waits for it: after a fork its holder may be gone */
    uint8_t hash[HASH_LEN];
    X509 *x;
} places[PLACES];

static X509 *parse(struct bytes der)
{
    const uint8_t *p = der.p;
    X509 *x = d2i_X509(NULL, &p, (long)der.len);
    if (x != NULL && p == der.p + der.len)
        return x;
    X509_free(x);
    ERR_clear_error();
    return NULL;
}

static X509 *through(struct place *at, const uint8_t hash[HASH_LEN], struct bytes der)
{
    if (at->x == NULL || memcmp(at->hash, hash, HASH_LEN) != 0) {
        X509 *x = parse(der);
        if (x == NULL || X509_get0_pubkey(x) == NULL) { /* perhaps for lack of memory: not kept */
            ERR_clear_error();
            return x;
        }
        X509_free(at->x);
        at->x = x;
        memcpy(at->hash, hash, HASH_LEN);
    }
    return X509_up_ref(at->x) == 1 ? at->x : NULL;
}

void identity_cert_keep(void *x509, struct bytes der)
{
    uint8_t hash[HASH_LEN];
    sha256(der, hash);
    struct place *at = &places[hash[0] % PLACES];
    if (X509_get0_pubkey(x509) == NULL || atomic_exchange(&at->is_taken, true)) {
        ERR_clear_error();
        return;
    }
    if (X509_up_ref(x509) == 1) {
        X509_free(at->x);
        at->x = x509;
        memcpy(at->hash, hash, HASH_LEN);
    }
    atomic_store(&at->is_taken, false);
}

void *identity_cert(struct bytes der)
{
    uint8_t hash[HASH_LEN];
    if (der.len == 0 || der.len > IDENTITY_CERT_MAX)
        return NULL;
    sha256(der, hash);
    struct place *at = &places[hash[0] % PLACES];
    if (atomic_exchange(&at->is_taken, true))
        return parse(der);
    X509 *x = through(at, hash, der);
    atomic_store(&at->is_taken, false);
    return x;
}
