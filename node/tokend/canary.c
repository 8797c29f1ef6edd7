/* canary: one release and two signatures against our own software. */
#include "node/tokend/canary.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/walk/key_result.h"
#include "common/walk/share.h"
#include "node/tokend/release.h"
#include <string.h>

struct canary {
    struct ec_key *e, *before, *after; /* the workload's key E, and the peer keys of two neighbours */
    struct secret *share;
    struct share_fields fields;
    struct sealed_share sealed;
    struct release release;
    const struct owner_key *key; /* NULL, or the one that it uses */
};

static void canary_done(struct canary *c)
{
    ec_key_free(c->e);
    ec_key_free(c->before);
    ec_key_free(c->after);
    secret_free(c->share);
}

static void neighbour_init(struct neighbour *n, const struct ec_key *key, const char *name, const uint8_t sid[HASH_LEN],
                           uint64_t profile, bool is_before)
{
    struct bytes self = bytes_str("canary"), other = bytes_str(name);
    uint8_t link_hash[HASH_LEN];
    sha256(other, link_hash);

    n->node = other;
    n->slot = 1;
    ec_key_point(key, n->point);
    context_tag(profile, sid, is_before ? other : self, is_before ? self : other, link_hash, n->ctx_tag);
}

static void input_init(struct canary *c)
{
    struct release *r = &c->release;
    r->input.use = c->key->use;
    memcpy(r->key_id, c->key->id, HASH_LEN);

    ec_key_point(c->after, r->input.point);
    sha256(BYTES_OF(r->input.point), r->input.digest);
    r->input.digest_len = HASH_LEN;
    r->input.scheme = sign_scheme_default(c->key->type);
    r->input.message = bytes_str("canary");
}

static int canary_init(struct canary *c, const struct vault *v)
{
    TRY(ec_key_new(&c->e));
    TRY(ec_key_new(&c->before));
    TRY(ec_key_new(&c->after));
    TRY(secret_random(SHARE_LEN, &c->share));

    c->fields = (struct share_fields){.profile = v->p.dialect.profile,
                                      .network = bytes_str("canary"),
                                      .policy_name = bytes_str("canary"),
                                      .generation = 1,
                                      .stage = 2,
                                      .slot = 1};
    TRY(share_seal(&c->fields, v->keys.public[KEY_SEAL], c -> share, &c -> sealed));

    struct release *r = &c->release;
    r->share_count = 1;
    memcpy(r->shares[0].point, c->sealed.point, EC_POINT_LEN);
    memcpy(r->shares[0].sealed, c->sealed.sealed, SEALED_LEN);
    ec_key_point(c->e, r->session_key);
    context_share(&c->fields, r->shares[0].ctx);

    r->session =
        (struct session_fields){.profile = v->p.dialect.profile, .node = bytes_str("canary"), .stage = 2, .slot = 1};
    ec_point_spki_hash(r->session_key, r->session.sid);
    ec_point_spki_hash(v->keys.public[KEY_KEM], r -> session.kem_hash);

    r->previous_count = r->next_count = 1;
    neighbour_init(&r->previous[0], c->before, "canary-before", r->session.sid, v->p.dialect.tag_profile, true);
    neighbour_init(&r->next[0], c->after, "canary-after", r->session.sid, v->p.dialect.tag_profile, false);

    if (c->key != NULL)
        input_init(c);
    return 0;
}

/* Computes what the workload would: the tag of the previous member, its lock, and then the KEK. */
static int software_kek(const struct canary *c, const struct vault *v, struct session_fields *f,
                        struct secret **ret_kek)
{
    struct secret *tag = NULL;
    struct bytes peer = BYTES(v->keys.public[KEY_PEER], EC_POINT_LEN);
    TRY(derive(v->p.dialect.tag_profile, c->before, peer, c->release.previous[0].ctx_tag, &tag));

    f->lock_count = mutant("LOCKS") ? 0 : 1; /* otherwise the canary would keep that mutant from starting */
    int rc = derive_lock(tag, c->release.previous[0].node, f->node, f->lock[0]);
    if (rc == 0)
        rc = share_kek(c->e, v->keys.public[KEY_KEM], f, ret_kek);
    secret_free(tag);
    return rc;
}

static int compare_share(const struct canary *c, const struct secret *kek, struct bytes wrapped, struct err *err)
{
    struct secret *share = NULL;
    int rc = share_open(kek, wrapped, &c->fields, c->sealed.commitment, &share);
    if (rc != 0 || !secret_equal(share, c->share))
        rc = err_set(err, ERR_KEYS, "canary: the released share is not the sealed one (kem, seal, peer or profile)");
    secret_free(share);
    return rc;
}

static int compare_tag(const struct canary *c, const struct vault *v, const struct secret *kek, struct bytes wrapped,
                       struct err *err)
{
    struct secret *tag = NULL, *want = NULL;
    struct bytes peer = BYTES(v->keys.public[KEY_PEER], EC_POINT_LEN);
    int rc = share_open_tag(kek, wrapped, &tag);
    if (rc == 0)
        rc = derive(v->p.dialect.tag_profile, c->after, peer, c->release.next[0].ctx_tag, &want);

    if (rc != 0 || !secret_equal(tag, want))
        rc = err_set(err, ERR_KEYS,
                     "canary: the token's tag differs from the one that the next node would derive (peer)");

    secret_free(tag);
    secret_free(want);
    return rc;
}

static int compare_result(const struct canary *c, const struct key_result_session *s, const struct msg_answer *a,
                          struct err *err)
{
    const struct chain_input *input = &c->release.input;
    const enum key_type type = c->key->type;
    struct secret *got = NULL, *want = NULL;
    int rc = key_result_open(s, c->key->use, type, type == KEY_TYPE_P256 ? a->result : a->signature, &got);

    if (rc == 0 && c->key->use == KEY_USE_SIGN)
        rc = sign_scheme_verify(input->scheme, type, c->key->public, chain_input_data(input), secret_borrow(got));
    else if (rc == 0)
        rc = ec_ecdh(c->after, BYTES(c->key->public, EC_POINT_LEN), &want);

    if (rc != 0 || (want != NULL && !secret_equal(got, want)))
        rc = err_set(err, ERR_KEYS, "canary: the key's output does not match its public key");

    secret_free(got);
    secret_free(want);
    return rc;
}

static int compare_answer(const struct canary *c, const struct vault *v, const struct key_result_session *s,
                          const struct msg_answer *answer, struct err *err)
{
    if (answer->tags.count != 1)
        return err_set(err, ERR_KEYS, "canary: %zu tags instead of one", answer->tags.count);

    TRY(compare_share(c, s->kek, answer->share, err));
    TRY(compare_tag(c, v, s->kek, answer->tags.at[0].tag, err));
    if (c->key != NULL)
        TRY(compare_result(c, s, answer, err));
    return 0;
}

static int compare(const struct canary *c, const struct vault *v, struct bytes answer, struct err *err)
{
    struct message *m = NULL;
    TRY(message_unpack(MESSAGE_ANSWER, answer, &m, err));

    struct session_fields f = c->release.session;
    struct secret *kek = NULL;
    int rc = software_kek(c, v, &f, &kek);
    if (rc != 0)
        rc = err_set(err, rc, "canary: cannot derive the session key in software");
    else
        rc =
            compare_answer(c, v, &(struct key_result_session){c->e, v->keys.public[KEY_KEM], &f, kek}, &m->answer, err);

    wipe(&f, sizeof(f));
    secret_free(kek);
    message_free(m);
    return rc;
}

static int release_and_compare(struct canary *c, struct vault *v, struct err *err)
{
    int rc = canary_init(c, v);
    if (rc != 0)
        return err_set(err, rc, "canary: cannot prepare the test release");

    CLEANUP(buf_done) struct buf answer;
    buf_init(&answer, message_max(MESSAGE_ANSWER));
    rc = release_make(v, &c->release, &(struct parts){}, &answer, err);
    if (rc != 0)
        return err_wrap(err, rc, "canary");
    return compare(c, v, buf_view(&answer), err);
}

int canary_owner_key(struct vault *v, const struct owner_key *key, struct err *err)
{
    struct canary c = {.key = key};

    v->skips_cache = true;
    int rc = release_and_compare(&c, v, err);
    v->skips_cache = false;

    canary_done(&c);
    return rc;
}

int canary_release(struct vault *v, struct err *err)
{
    if (release_ops_for(v) == &release_ops_token)
        TRY(release_ops_token_check(v, err));
    return canary_owner_key(v, NULL, err);
}

int canary_signature(struct vault *v, enum key key, struct err *err)
{
    static const char *const labels[] = {[KEY_IDENTITY] = "identity", [KEY_LOG] = "log", [KEY_MIRROR] = "mirror"};
    uint8_t sig[ED25519_SIGNATURE_LEN], digest[HASH_LEN];
    struct bytes text = bytes_str("canary");
    sha256(text, digest);
    TRY(vault_sign(v, key, key == KEY_IDENTITY ? BYTES_OF(digest) : text, sig, err));

    const uint8_t *public = v->keys.public[key];
    int rc = key == KEY_IDENTITY ? ec_verify(public, digest, sig) : ed25519_verify(public, text, BYTES_OF(sig));
    if (rc != 0)
        return err_set(err, ERR_KEYS, "canary: key %s: the private key does not match the public key", labels[key]);
    return 0;
}

int canary_signatures(struct vault *v, struct err *err)
{
    TRY(canary_signature(v, KEY_LOG, err));
    return canary_signature(v, KEY_MIRROR, err);
}

int canary_run(struct vault *v, struct err *err)
{
    int rc = canary_release(v, err);
    if (rc != 0)
        return err_wrap(err, rc, "profile: %u with tag_profile %u fails (run enfilade-tokend probe to see what works)",
                        (unsigned)v->p.dialect.profile, (unsigned)v->p.dialect.tag_profile);
    return canary_signatures(v, err);
}
