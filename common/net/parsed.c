/* parsed: certificates from their bytes, each parsed once.
 *
 * OpenSSL 3.0 sets up all its decoders for each certificate's key, which costs more than to verify
 * a signature, and a node meets the same few at every connection. Only the parsed form is kept, never a verdict. */
#include "common/net/identity.h"
#include <openssl/err.h>
#include <openssl/x509.h>
#include <stdatomic.h>
#include <string.h>

#define PLACES 128 /* a newer one takes the place of the one that it renews, or of the oldest */

static struct place {
    uint8_t hash[HASH_LEN];
    X509 *x;
} places[PLACES];
static size_t oldest;
static atomic_bool are_taken; /* nobody waits for them: after a fork their holder may be gone */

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

static struct place *find(const uint8_t hash[HASH_LEN])
{
    for (struct place *at = places; at < places + PLACES && at->x != NULL; at++)
        if (memcmp(at->hash, hash, HASH_LEN) == 0)
            return at;
    return NULL;
}

static X509 *recall(const uint8_t hash[HASH_LEN])
{
    if (atomic_exchange(&are_taken, true))
        return NULL;
    const struct place *at = find(hash);
    X509 *x = at != NULL && X509_up_ref(at->x) == 1 ? at->x : NULL;
    atomic_store(&are_taken, false);
    return x;
}

static const ASN1_OCTET_STRING *issuer_key_of(const X509 *x)
{
    int at = X509_get_ext_by_NID(x, NID_authority_key_identifier, -1);
    return at >= 0 ? X509_EXTENSION_get_data(X509_get_ext(x, at)) : NULL;
}

/* A node has a new leaf with each start and each day: their predecessors would fill all places, with 5 KB each. */
static struct place *place_for(const X509 *x)
{
    const ASN1_OCTET_STRING *issuer = issuer_key_of(x);
    for (struct place *at = places; issuer != NULL && at < places + PLACES && at->x != NULL; at++) {
        const ASN1_OCTET_STRING *other = issuer_key_of(at->x);
        if (other != NULL && ASN1_OCTET_STRING_cmp(issuer, other) == 0 && X509_subject_name_cmp(x, at->x) == 0)
            return at;
    }
    struct place *at = &places[oldest];
    oldest = (oldest + 1) % PLACES;
    return at;
}

static void keep(X509 *x, const uint8_t hash[HASH_LEN])
{
    if (X509_get0_pubkey(x) == NULL) { /* perhaps for lack of memory */
        ERR_clear_error();
        return;
    }
    if (atomic_exchange(&are_taken, true))
        return;
    if (find(hash) == NULL && X509_up_ref(x) == 1) {
        struct place *at = place_for(x);
        X509_free(at->x);
        at->x = x;
        memcpy(at->hash, hash, HASH_LEN);
    }
    atomic_store(&are_taken, false);
}

void identity_cert_keep(void *x509, struct bytes der)
{
    uint8_t hash[HASH_LEN];
    sha256(der, hash);
    keep(x509, hash);
}

void *identity_cert(struct bytes der)
{
    uint8_t hash[HASH_LEN];
    if (der.len == 0 || der.len > IDENTITY_CERT_MAX)
        return NULL;
    sha256(der, hash);
    X509 *x = recall(hash);
    if (x == NULL && (x = parse(der)) != NULL)
        keep(x, hash);
    return x;
}
