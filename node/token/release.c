/* release: from a sealed share to the bytes of an Answer. */
#include "node/token/release.h"
#include "common/base/mutant.h"
#include "common/walk/derive.h"

const struct steps *release_steps(const struct vault *v)
{
    return v->p.dialect.profile == DERIVE_PROFILE_HOST ? &steps_host : &steps_token;
}

static int derive_tag(struct vault *v, const struct neighbour *n, enum use use, struct held *ret, struct err *err)
{
    const struct derivation d = {v->p.dialect.tag_profile, KEY_PEER, n->point, n->ctx_tag, use};
    return release_steps(v)->derive(v, &d, ret, err);
}

/* lock of one member before; the tag may only encrypt, and is gone afterwards. */
static int make_lock(struct vault *v, const struct neighbour *a, struct bytes node, uint8_t ret_lock[32],
                     struct err *err)
{
    struct held tag = {0};
    TRY(derive_tag(v, a, USE_ENCRYPT, &tag, err));
    int rc = release_steps(v)->lock(v, tag, a->node, node, ret_lock, err);
    release_steps(v)->drop(v, &tag);
    return rc;
}

static int make_kek(struct vault *v, const struct release *r, struct held *ret_kek, struct err *err)
{
    struct session_fields f = r->session;
    uint8_t ctx[HASH_LEN];
    int rc = 0;
    for (size_t i = 0; i < r->previous_count && rc == 0; i++)
        rc = make_lock(v, &r->previous[i], f.node, f.lock[i], err);
    f.lock_count = mutant("LOCKS") ? 0 : r->previous_count; /* without them the answer opens for whoever holds E */
    if (rc == 0) {
        context_session(&f, ctx);
        const struct derivation d = {v->p.dialect.profile, KEY_KEM, r->session_key, ctx, USE_WRAP};
        rc = release_steps(v)->derive(v, &d, ret_kek, err);
    }
    wipe(&f, sizeof(f));
    wipe(ctx, sizeof(ctx));
    return rc;
}

/* The share is open between two steps that follow each other at once. */
static int rewrap_share(struct vault *v, const struct release *r, struct held kek, uint8_t ret[SEALED_LEN],
                        struct err *err)
{
    const struct steps *steps = release_steps(v);
    const struct derivation d = {v->p.dialect.profile, KEY_SEAL, r->point, r->ctx_share, USE_UNWRAP};
    struct held key = {0}, share = {0};
    TRY(steps->derive(v, &d, &key, err));
    int rc = steps->unwrap(v, key, BYTES_OF(r->sealed), &share, err);
    if (rc == 0)
        rc = steps->wrap(v, kek, share, ret, SEALED_LEN, err);
    steps->drop(v, &share);
    steps->drop(v, &key);
    return rc;
}

static int mint_tag(struct vault *v, struct held kek, const struct neighbour *b, uint8_t ret[WRAPPED_TAG_LEN],
                    struct err *err)
{
    struct held tag = {0};
    TRY(derive_tag(v, b, USE_LEAVE, &tag, err));
    int rc = release_steps(v)->wrap(v, kek, tag, ret, WRAPPED_TAG_LEN, err);
    release_steps(v)->drop(v, &tag);
    return rc;
}

static int make_answer(struct vault *v, const struct release *r, struct held kek, struct buf *ret_answer,
                       struct err *err)
{
    uint8_t wrapped[SEALED_LEN], tag[SLOT_MAX][WRAPPED_TAG_LEN];
    struct msg_wrapped_tag at[SLOT_MAX];
    TRY(rewrap_share(v, r, kek, wrapped, err));
    for (size_t i = 0; i < r->next_count; i++) {
        TRY(mint_tag(v, kek, &r->next[i], tag[i], err));
        at[i] = (struct msg_wrapped_tag){r->next[i].slot, BYTES_OF(tag[i])};
    }
    struct message m = {.type = MESSAGE_ANSWER, .answer = {.share = BYTES_OF(wrapped)}};
    m.answer.tags.at = at;
    m.answer.tags.count = r->next_count;
    return message_pack(&m, ret_answer, err);
}

int release_make(struct vault *v, const struct release *r, struct buf *ret_answer, struct err *err)
{
    struct held kek = {0};
    TRY(make_kek(v, r, &kek, err));
    int rc = make_answer(v, r, kek, ret_answer, err);
    release_steps(v)->drop(v, &kek);
    return rc;
}
