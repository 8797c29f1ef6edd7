/* parcel: derives the key between two tokens, and wraps or unwraps with it. */
#include "node/tokend/parcel.h"
#include "common/base/macros.h"
#include "node/tokend/release.h"
#include <string.h>

#define KEY_LEN 32

static const struct release_ops *content_ops(const struct vault *v, const struct parcel_route *r)
{
    return r->kind == PARCEL_SHARE ? release_ops_for(v) : &release_ops_host;
}

static void make_context(const struct parcel_route *r, const uint8_t nonce[NONCE_LEN], uint8_t ret[HASH_LEN])
{
    struct parcel_fields f = {.kind = r->kind, .from = r->from->slot, .to = r->to->slot};
    memcpy(f.repair, r->transfer->repair, HASH_LEN);
    memcpy(f.nonce, nonce, NONCE_LEN);
    context_parcel(&f, ret);
}

/* A derived key cannot be read, so a key for use in memory is a block that the token encrypts with it. The caller
 * drops *ret, also after an error. */
static int derive_key(struct vault *v, const struct parcel_route *r, const uint8_t ctx[HASH_LEN], enum derived_use use,
                      struct key_handle *ret, struct err *err)
{
    const struct release_ops *ops = release_ops_for(v);
    struct derivation d = {v->p.dialect.tag_profile, r->seal, use == USE_WRAP ? r->to->seal : r->from->seal, ctx, use};
    if (r->kind == PARCEL_SHARE)
        return ops->derive(v, &d, ret, err);

    if (secret_new(KEY_LEN, &ret->secret) != 0)
        return err_set(err, ERR_NOMEM, "out of locked memory");

    struct key_handle derived = {0};
    d.use = USE_ENCRYPT;
    TRY(ops->derive(v, &d, &derived, err));
    int rc = ops->lock(v, derived, r->from->node, r->to->node, secret_write(ret->secret), err);
    ops->drop(v, &derived);
    return rc;
}

int parcel_seal(struct vault *v, const struct parcel_route *r, struct key_handle content, struct parcel *parcel,
                struct err *err)
{
    struct bytes mlkem = r->transfer->is_hybrid ? r->to->mlkem : BYTES_NONE;
    if (r->transfer->is_hybrid && mlkem.len == 0)
        return err_set(err, ERR_KEYS, "the share is hybrid, but the request has no ML-KEM key of %.*s",
                       PRINTF_BYTES(r->to->node));

    struct key_handle key = {0};
    uint8_t ctx[HASH_LEN];
    make_context(r, parcel->nonce, ctx);
    int rc = hybrid_encapsulate(mlkem, r->from->seal, r->to->seal, ctx, &parcel->encapsulated, err);
    if (rc == 0)
        rc = derive_key(v, r, ctx, USE_WRAP, &key, err);
    if (rc == 0)
        rc = content_ops(v, r)->wrap(v, key, content, parcel->wrapped, SEALED_LEN, err);

    content_ops(v, r)->drop(v, &key);
    wipe(ctx, sizeof(ctx));
    return rc;
}

static int unwrap_content(struct vault *v, const struct parcel_route *r, struct key_handle key, struct bytes wrapped,
                          struct key_handle *ret, struct err *err)
{
    int rc = content_ops(v, r)->unwrap(v, key, wrapped, ret, err);
    if (rc == ERR_TOKEN)
        return err_set(err, ERR_INTEGRITY, "the parcel from %.*s was altered, or belongs to another repair or attempt",
                       PRINTF_BYTES(r->from->node));
    return rc;
}

int parcel_open(struct vault *v, const struct parcel_route *r, const struct msg_token_parcel *parcel,
                struct key_handle *ret_content, struct err *err)
{
    struct key_handle key = {0};
    uint8_t ctx[HASH_LEN];

    make_context(r, parcel->nonce.p, ctx);
    int rc = hybrid_decapsulate(v->mlkem.seed, parcel->encapsulated, r->from->seal, r->to->seal, ctx, err);
    if (rc == 0)
        rc = derive_key(v, r, ctx, USE_UNWRAP, &key, err);
    if (rc == 0)
        rc = unwrap_content(v, r, key, parcel->wrapped, ret_content, err);

    content_ops(v, r)->drop(v, &key);
    wipe(ctx, sizeof(ctx));
    return rc;
}
