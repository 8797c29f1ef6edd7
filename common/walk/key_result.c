/* key_result: wraps a signature, and unwraps both kinds of result in software. */
#include "common/walk/key_result.h"

size_t key_result_wrapped_len(enum key_use use, enum key_type type)
{
    if (use == KEY_USE_SIGN)
        return key_type_signature_len(type) + KEYWRAP_OVERHEAD;
    return use == KEY_USE_DECRYPT ? KEY_RESULT_Z_LEN + KEYWRAP_OVERHEAD : 0;
}

int key_result_wrap_signature(const uint8_t cover[32], struct bytes sig, uint8_t ret[KEY_RESULT_WRAPPED_MAX])
{
    struct secret *key = NULL, *plain = NULL;
    int rc = secret_copy(BYTES(cover, 32), &key);
    if (rc == 0)
        rc = secret_copy(sig, &plain);
    if (rc == 0)
        rc = keywrap_wrap(key, plain, ret);

    secret_free(key);
    secret_free(plain);
    return rc;
}

static int open_signature(const struct key_result_session *s, struct bytes wrapped, struct secret **ret)
{
    uint8_t ctx_session[HASH_LEN], ctx[HASH_LEN];
    context_session(s->fields, ctx_session);
    context_signature(ctx_session, ctx);

    /* Compute the cover as the token did, and unwrap the signature with it. */
    struct secret *key = NULL, *cover = NULL;
    int rc = derive(s->fields->profile, s->e, BYTES(s->kem, EC_POINT_LEN), ctx, &key);
    if (rc == 0)
        rc = secret_new(32, &cover);
    if (rc == 0)
        rc = derive_lock(key, s->fields->node, s->fields->node, secret_write(cover));
    if (rc == 0)
        rc = keywrap_unwrap(cover, wrapped, ret);

    wipe(ctx_session, sizeof(ctx_session));
    wipe(ctx, sizeof(ctx));
    secret_free(key);
    secret_free(cover);
    return rc;
}

int key_result_open(const struct key_result_session *s, enum key_use use, enum key_type type, struct bytes wrapped,
                    struct secret **ret)
{
    if (wrapped.len != key_result_wrapped_len(use, type))
        return ERR_FORMAT;

    if (use == KEY_USE_SIGN)
        return open_signature(s, wrapped, ret);
    return keywrap_unwrap(s->kek, wrapped, ret);
}
