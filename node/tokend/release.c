/* release: from a sealed share to the bytes of an Answer. */
#include "node/tokend/release.h"
#include "common/base/mutant.h"
#include "common/crypto/hybrid.h"
#include "common/walk/key_result.h"
#include "node/tokend/owner_sign.h"
#include <string.h>

const struct release_ops *release_ops_for(const struct vault *v)
{
    return v->p.dialect.profile == DERIVE_PROFILE_HOST ? &release_ops_host : &release_ops_token;
}

static int derive_tag(struct vault *v, const struct neighbour *n, enum derived_use use, struct key_handle *ret,
                      struct err *err)
{
    const enum key peer = n->uses_next_peer ? KEY_NEXT_PEER : KEY_PEER;
    const struct derivation d = {v->p.dialect.tag_profile, peer, n->point, n->ctx_tag, use};
    return release_ops_for(v)->derive(v, &d, ret, err);
}

/* Computes the lock of one member of the previous stage. Its tag can only encrypt, and is destroyed afterwards. */
static int make_lock(struct vault *v, const struct neighbour *a, struct bytes node, uint8_t ret_lock[32],
                     struct err *err)
{
    struct key_handle tag = {0};
    TRY(derive_tag(v, a, USE_ENCRYPT, &tag, err));
    int rc = release_ops_for(v)->lock(v, tag, a->node, node, ret_lock, err);
    release_ops_for(v)->drop(v, &tag);
    return rc;
}

/* Computes the context of the KEK, which is secret because it depends on the locks. They make the answer useless to a
 * workload that did not pass the previous stage in this session. */
static int make_context(struct vault *v, const struct release *r, uint8_t ret[HASH_LEN], struct err *err)
{
    struct session_fields f = r->session;
    int rc = 0;
    for (size_t i = 0; i < r->previous_count && rc == 0; i++)
        rc = make_lock(v, &r->previous[i], f.node, f.lock[i], err);

    f.lock_count = mutant("LOCKS") ? 0 : r->previous_count; /* without them the answer opens for whoever holds E */
    if (rc == 0)
        context_session(&f, ret);
    wipe(&f, sizeof(f));
    return rc;
}

static int derive_for_session(struct vault *v, const struct release *r, const uint8_t ctx[HASH_LEN],
                              enum derived_use use, struct key_handle *ret, struct err *err)
{
    const enum key kem = r->uses_next_kem ? KEY_NEXT_KEM : KEY_KEM;
    const struct derivation d = {v->p.dialect.profile, kem, r->session_key, ctx, use};
    return release_ops_for(v)->derive(v, &d, ret, err);
}

static int derive_for_share(struct vault *v, const struct release *r, const struct release_share *s,
                            struct key_handle *ret, struct err *err)
{
    if (s->mlkem.len > 0 && v->mlkem.seed == NULL)
        return err_set(err, ERR_TOKEN, "the share is hybrid, but the token has no ML-KEM key: restore a newer backup");

    uint8_t ctx[HASH_LEN];
    const enum key seal = r->uses_next_seal ? KEY_NEXT_SEAL : KEY_SEAL;
    const struct derivation d = {v->p.dialect.profile, seal, s->point, ctx, USE_UNWRAP};
    memcpy(ctx, s->ctx, HASH_LEN);
    TRY(hybrid_decapsulate(v->mlkem.seed, s->mlkem, s->point, v->keys.public[seal], ctx, err));
    int rc = release_ops_for(v)->derive(v, &d, ret, err);
    wipe(ctx, sizeof(ctx));
    return rc;
}

static int rewrap_share(struct vault *v, const struct release *r, const struct release_share *s, struct key_handle kek,
                        uint8_t ret[SEALED_LEN], struct err *err)
{
    const struct release_ops *ops = release_ops_for(v);
    struct key_handle key = {0}, share = {0};
    TRY(derive_for_share(v, r, s, &key, err));
    int rc = ops->unwrap(v, key, BYTES_OF(s->sealed), &share, err);
    if (rc == 0)
        rc = ops->wrap(v, kek, share, ret, SEALED_LEN, err);

    ops->drop(v, &share);
    ops->drop(v, &key);
    return rc;
}

static int wrap_tag(struct vault *v, struct key_handle kek, const struct neighbour *b, uint8_t ret[WRAPPED_TAG_LEN],
                    struct err *err)
{
    struct key_handle tag = {0};
    TRY(derive_tag(v, b, USE_EXPORT, &tag, err));
    int rc = release_ops_for(v)->wrap(v, kek, tag, ret, WRAPPED_TAG_LEN, err);
    release_ops_for(v)->drop(v, &tag);
    return rc;
}

/* ---- the use of an owner's key */

struct session_keys {
    uint8_t ctx[HASH_LEN];
    struct key_handle kek;
};

/* The signature is wrapped under `cover`, which depends on the same locks as the KEK. So only the workload that passed
 * the previous stage can read it. */
static int sign(struct vault *v, const struct release *r, const struct owner_key *key, const struct session_keys *s,
                uint8_t ret[KEY_RESULT_WRAPPED_MAX], struct err *err)
{
    uint8_t ctx[HASH_LEN], cover[32], sig[KEY_TYPE_SIGNATURE_MAX];
    struct key_handle made = {0};

    context_signature(s->ctx, ctx);
    int rc = derive_for_session(v, r, ctx, USE_ENCRYPT, &made, err);
    if (rc == 0)
        rc = release_ops_for(v)->lock(v, made, r->session.node, r->session.node, cover, err);
    if (rc == 0)
        rc = owner_sign(v, key, r->input.scheme, chain_input_data(&r->input), sig, err);
    if (rc == 0 && key_result_wrap_signature(cover, BYTES(sig, key_type_signature_len(key->type)), ret) != 0)
        rc = err_set(err, ERR_NOMEM, "the signature cannot be wrapped");

    release_ops_for(v)->drop(v, &made);
    wipe(ctx, sizeof(ctx));
    wipe(cover, sizeof(cover));
    wipe(sig, sizeof(sig));
    return rc;
}

static int decrypt(struct vault *v, const struct release *r, const struct owner_key *key, const struct session_keys *s,
                   uint8_t ret[KEY_RESULT_WRAPPED_MAX], struct err *err)
{
    struct key_handle z = {0};
    int rc = release_ops_for(v)->agree(v, key, r->input.point, &z, err);
    if (rc == 0)
        rc = release_ops_for(v)->wrap(v, s->kek, z, ret, key_result_wrapped_len(KEY_USE_DECRYPT, key->type), err);
    release_ops_for(v)->drop(v, &z);
    return rc;
}

/* Sets the answer's result, which points into `room`. */
static int use_key(struct vault *v, const struct release *r, const struct session_keys *s,
                   uint8_t room[KEY_RESULT_WRAPPED_MAX], struct msg_answer *answer, struct err *err)
{
    const struct owner_key *key = vault_owner_key(v, r->input.use, r->key_id);
    if (key == NULL)
        return err_set(err, ERR_KEYS,
                       "no key to %s with for this owner, policy and envelope. It was removed, or the node was "
                       "restored from an earlier backup; see `enfilade node key --help`",
                       context_use_name(r->input.use));

    /* Other owners' keys fit the same mechanisms, so a stale handle could use one of them without an error. */
    TRY(vault_owner_confirm(v, key, err));
    if (r->input.use == KEY_USE_SIGN)
        TRY(sign(v, r, key, s, room, err));
    else
        TRY(decrypt(v, r, key, s, room, err));

    struct bytes *field = key->type == KEY_TYPE_P256 ? &answer->result : &answer->signature;
    *field = BYTES(room, key_result_wrapped_len(key->use, key->type));
    return vault_owner_confirm(v, key, err);
}

/* ---- the answer */

static int make_answer(struct vault *v, const struct release *r, const struct session_keys *s,
                       const struct parts *offered, struct buf *ret_answer, struct err *err)
{
    uint8_t wrapped[CHAIN_ENVELOPES_MAX * SEALED_LEN], tag[SLOT_MAX][WRAPPED_TAG_LEN], result[KEY_RESULT_WRAPPED_MAX];
    struct msg_wrapped_tag at[SLOT_MAX];
    struct message m = {.type = MESSAGE_ANSWER, .answer = {.share = BYTES(wrapped, SEALED_LEN)}};

    for (size_t i = 0; i < r->share_count; i++)
        if (!parts_get(offered, i, wrapped + i * SEALED_LEN))
            TRY(rewrap_share(v, r, &r->shares[i], s->kek, wrapped + i * SEALED_LEN, err));
    m.answer.other_shares = BYTES(wrapped + SEALED_LEN, (r->share_count - 1) * SEALED_LEN);

    for (size_t i = 0; i < r->next_count; i++) {
        TRY(wrap_tag(v, s->kek, &r->next[i], tag[i], err));
        at[i] = (struct msg_wrapped_tag){r->next[i].slot, BYTES_OF(tag[i])};
    }
    m.answer.tags.at = at;
    m.answer.tags.count = r->next_count;

    if (r->input.use != KEY_USE_NONE)
        TRY(use_key(v, r, s, result, &m.answer, err));

    /* The answer must not leave if a module that reconnected has given one of the handles to another key. */
    TRY(vault_confirm(v, err));
    if (!r->is_part)
        return message_pack(&m, ret_answer, err);

    buf_put(ret_answer, BYTES(wrapped, r->share_count * SEALED_LEN));
    return buf_ok(ret_answer) ? 0 : err_nomem(err);
}

void release_keep_part(struct release *r, const struct part *part)
{
    memmove(r->shares, r->shares + part->first, part->share_count * sizeof(r->shares[0]));
    r->share_count = part->share_count;
    r->next_count = 0;
    r->is_part = true;
}

int release_make(struct vault *v, const struct release *r, const struct parts *offered, struct buf *ret_answer,
                 struct err *err)
{
    struct session_keys s = {.kek = {0}};
    int rc = make_context(v, r, s.ctx, err);
    if (rc == 0)
        rc = derive_for_session(v, r, s.ctx, USE_WRAP, &s.kek, err);
    if (rc == 0)
        rc = make_answer(v, r, &s, offered, ret_answer, err);

    release_ops_for(v)->drop(v, &s.kek);
    wipe(s.ctx, sizeof(s.ctx));
    return rc;
}
