/* hybrid: the combiner of ML-KEM and ECDH, for the sender and for the recipient. */
#include "common/crypto/hybrid.h"

struct exchange {
    const uint8_t *sender, *recipient; /* [EC_POINT_LEN] */
    struct bytes public, ciphertext;
};

/* Frees `shared`. The two long fields enter as hashes, because TH keeps only short inputs in locked memory. */
static void combine(const struct exchange *x, struct secret *shared, uint8_t ctx[HASH_LEN])
{
    uint8_t ciphertext_hash[HASH_LEN], public_hash[HASH_LEN];
    sha256(x->ciphertext, ciphertext_hash);
    sha256(x->public, public_hash);

    struct th *t = th_begin("hybrid");
    th_add(t, BYTES(ctx, HASH_LEN));
    th_add(t, secret_borrow(shared));
    th_add(t, BYTES_OF(ciphertext_hash));
    th_add(t, BYTES_OF(public_hash));
    th_add(t, BYTES(x->sender, EC_POINT_LEN));
    th_add(t, BYTES(x->recipient, EC_POINT_LEN));
    th_finish(t, ctx);
    secret_free(shared);
}

int hybrid_encapsulate(struct bytes public, const uint8_t sender[EC_POINT_LEN], const uint8_t recipient[EC_POINT_LEN],
                       uint8_t ctx[HASH_LEN], struct hybrid_ciphertext *ret, struct err *err)
{
    struct secret *shared = NULL;
    ret->len = 0;
    if (public.len == 0)
        return 0;

    TRY(mlkem_encapsulate(public, ret->at, &shared, err));
    ret->len = sizeof(ret->at);
    combine(&(struct exchange){sender, recipient, public, BYTES_OF(ret->at)}, shared, ctx);
    return 0;
}

int hybrid_decapsulate(const struct secret *seed, struct bytes ciphertext, const uint8_t sender[EC_POINT_LEN],
                       const uint8_t recipient[EC_POINT_LEN], uint8_t ctx[HASH_LEN], struct err *err)
{
    uint8_t public[MLKEM_PUBLIC_LEN];
    struct secret *shared = NULL;
    if (ciphertext.len == 0)
        return 0;
    if (seed == NULL)
        return err_set(err, ERR_KEYS, "the share is sealed to an ML-KEM key, but the recipient has none");

    TRY(mlkem_decapsulate(seed, ciphertext, public, &shared, err));
    combine(&(struct exchange){sender, recipient, BYTES_OF(public), ciphertext}, shared, ctx);
    return 0;
}
