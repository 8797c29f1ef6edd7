/* transfer: the actions that move a share to a successor, or rebuild it for one. */
#include "node/tokend/transfer.h"
#include "common/base/clock.h"
#include "common/crypto/keywrap.h"
#include "common/crypto/shamir.h"
#include "common/walk/derive.h"
#include "node/tokend/consent.h"
#include "node/tokend/release.h"
#include <openssl/rand.h>
#include <string.h>

#define POINT_TRIES 256 /* each succeeds with a probability of one half */

struct action {
    struct vault *v;
    const struct release_ops *ops;
    const struct transfer *t;
    const struct party *self;
    enum key seal; /* the key that the request names for this node */
    struct transfer_result *result;
};

static int in_software(int rc, struct err *err)
{
    return rc == 0 ? 0 : err_set(err, rc, "out of locked memory, or OpenSSL failed");
}

/* Here a seal key also wraps, which would succeed with the wrong key too. So vault_confirm must check it. */
static int find_seal(struct vault *v, const uint8_t point[EC_POINT_LEN], enum key *ret, struct err *err)
{
    TRY(vault_find_key(v, KEY_SEAL, BYTES(point, EC_POINT_LEN), ret, err));
    v->unconfirmed |= 1U << *ret;
    return 0;
}

/* ---- the node's own share */

/* The context differs from that of the repaired slot at most in the slot's number. */
static int unwrap_own(const struct action *s, struct key_handle *ret, struct err *err)
{
    const struct msg_token_repair *m = s->t->request;
    struct share_fields own = s->t->share;
    struct key_handle key = {0};
    uint8_t ctx[HASH_LEN];
    const struct derivation d = {own.profile, s->seal, m->point.p, ctx, USE_UNWRAP};
    own.slot = s->self->slot;
    context_share(&own, ctx);
    int rc = hybrid_decapsulate(s->v->mlkem.seed, m->encapsulated, m->point.p, s->self->seal, ctx, err);
    if (rc == 0)
        rc = s->ops->derive(s->v, &d, &key, err);
    if (rc == 0)
        rc = s->ops->unwrap(s->v, key, m->sealed, ret, err);
    s->ops->drop(s->v, &key);
    wipe(ctx, sizeof(ctx));
    return rc;
}

static int wrap_for(const struct action *s, const struct derivation *d, struct key_handle share,
                    uint8_t ret[SEALED_LEN], struct err *err)
{
    struct key_handle key = {0};
    TRY(s->ops->derive(s->v, d, &key, err));
    int rc = s->ops->wrap(s->v, key, share, ret, SEALED_LEN, err);
    s->ops->drop(s->v, &key);
    return rc;
}

/* A share cannot be read from a token, so the token wraps it for a key pair that exists only during this call. */
static int read_share(const struct action *s, struct key_handle share, struct secret **ret, struct err *err)
{
    uint8_t point[EC_POINT_LEN], wrapped[SEALED_LEN];
    const struct derivation d = {s->t->share.profile, s->seal, point, s->t->repair, USE_WRAP};
    struct ec_key *pair = NULL;
    struct secret *key = NULL;
    if (share.secret != NULL)
        return in_software(secret_copy(secret_borrow(share.secret), ret), err);
    TRY(in_software(ec_key_new(&pair), err));
    ec_key_point(pair, point);
    int rc = wrap_for(s, &d, share, wrapped, err);
    if (rc == 0)
        rc = in_software(derive(d.profile, pair, BYTES(s->self->seal, EC_POINT_LEN), d.ctx, &key), err);
    if (rc == 0)
        rc = in_software(keywrap_unwrap(key, BYTES_OF(wrapped), ret), err);
    secret_free(key);
    ec_key_free(pair);
    return rc;
}

/* ---- the successor's new share */

/* The context of the repaired slot, for the point that is in the result. Wipe it afterwards. */
static int new_context(const struct action *s, uint8_t ret[HASH_LEN], struct err *err)
{
    if (s->t->is_hybrid && s->v->mlkem.seed == NULL)
        return err_set(err, ERR_KEYS, "the share is hybrid, but this node has no ML-KEM key");
    struct bytes mlkem = s->t->is_hybrid ? BYTES_OF(s->v->mlkem.public) : BYTES_NONE;
    context_share(&s->t->share, ret);
    return hybrid_encapsulate(mlkem, s->result->point, s->t->successor.seal, ret, &s->result->encapsulated, err);
}

/* The point is a hash, so nobody knows its discrete logarithm, and only the token can derive a key from it. */
static int choose_point(const struct action *s, struct err *err)
{
    int rc = ERR_FORMAT;
    for (uint64_t i = 0; rc == ERR_FORMAT && i < POINT_TRIES; i++) {
        uint8_t x[HASH_LEN];
        context_reseal(s->t->repair, i, x);
        rc = ec_point_from_x(x, s->result->point);
    }
    return in_software(rc, err);
}

static int seal_in_token(const struct action *s, enum key seal, struct key_handle share, struct err *err)
{
    uint8_t ctx[HASH_LEN];
    const struct derivation d = {s->t->share.profile, seal, s->result->point, ctx, USE_WRAP};
    TRY(choose_point(s, err));
    int rc = new_context(s, ctx, err);
    if (rc == 0)
        rc = wrap_for(s, &d, share, s->result->sealed, err);
    wipe(ctx, sizeof(ctx));
    s->result->has_share = true;
    return rc;
}

static int seal_in_memory(const struct action *s, const struct secret *share, struct err *err)
{
    uint8_t ctx[HASH_LEN];
    struct ec_key *r = NULL;
    struct secret *key = NULL;
    TRY(in_software(ec_key_new(&r), err));
    ec_key_point(r, s->result->point);
    int rc = new_context(s, ctx, err);
    if (rc == 0)
        rc = in_software(derive(s->t->share.profile, r, BYTES(s->self->seal, EC_POINT_LEN), ctx, &key), err);
    if (rc == 0)
        rc = in_software(keywrap_wrap(key, share, s->result->sealed), err);
    wipe(ctx, sizeof(ctx));
    secret_free(key);
    ec_key_free(r);
    s->result->has_share = true;
    return rc;
}

static int check_commitment(const struct action *s, const struct secret *share, struct err *err)
{
    const struct msg_token_repair *m = s->t->request;
    const struct share_fields *f = &s->t->share;
    const uint8_t *value = secret_borrow(share).p;
    uint64_t slot = m->commitment.len > 0 && m->commitment_slot != 0 ? m->commitment_slot : f->slot;
    context_commitment(f->envelope_id, f->generation, f->stage, slot, value, value + SHARE_LEN, s->result->commitment);
    if (m->commitment.len > 0 && !bytes_equal(m->commitment, BYTES_OF(s->result->commitment)))
        return err_set(err, ERR_COMMITMENT, "the new share does not match the commitment: a helper sent a wrong value");
    s->result->is_verified = m->commitment.len > 0;
    return 0;
}

/* ---- parcels */

static int send_to(const struct action *s, enum parcel_kind kind, const struct party *to,
                   const uint8_t nonce[NONCE_LEN], struct key_handle content, struct err *err)
{
    const struct parcel_route route = {s->t, s->seal, kind, s->self, to};
    struct parcel *parcel = &s->result->parcels[s->result->parcel_count++];
    memcpy(parcel->nonce, nonce, NONCE_LEN);
    return parcel_seal(s->v, &route, content, parcel, err);
}

static int receive_from(const struct action *s, enum parcel_kind kind, size_t helper, struct key_handle *ret,
                        struct err *err)
{
    const struct parcel_route route = {s->t, s->seal, kind, &s->t->helpers[helper], s->self};
    return parcel_open(s->v, &route, &s->t->request->parcels.at[helper], ret, err);
}

/* The caller frees *ret_sum, also after an error. */
static int add_parcels(const struct action *s, enum parcel_kind kind, struct secret **ret_sum, struct err *err)
{
    TRY(in_software(secret_new(SHARE_LEN + SALT_LEN, ret_sum), err));
    for (size_t i = 0; i < s->t->helper_count; i++) {
        struct key_handle part = {0};
        TRY(receive_from(s, kind, i, &part, err));
        shamir_add(*ret_sum, part.secret);
        secret_free(part.secret);
    }
    return 0;
}

/* ---- the actions */

static int move(const struct action *s, struct err *err)
{
    static const uint8_t nonce[NONCE_LEN]; /* there is only one value to send */
    struct key_handle share = {0};
    TRY(unwrap_own(s, &share, err));
    int rc = send_to(s, PARCEL_SHARE, &s->t->successor, nonce, share, err);
    s->ops->drop(s->v, &share);
    return rc;
}

static int make_summands(const struct action *s, struct secret **ret_summands, struct err *err)
{
    const struct transfer *t = s->t;
    struct key_handle share = {0};
    struct secret *value = NULL;
    uint8_t slots[SLOT_MAX];
    for (size_t i = 0; i < t->helper_count; i++)
        slots[i] = (uint8_t)t->helpers[i].slot;
    TRY(unwrap_own(s, &share, err));
    int rc = read_share(s, share, &value, err);
    s->ops->drop(s->v, &share);
    TRY(rc);
    rc = shamir_summands(slots, (unsigned)t->helper_count, (unsigned)t->own, (uint8_t)t->successor.slot, value,
                         ret_summands);
    secret_free(value);
    return in_software(rc, err);
}

static int split(const struct action *s, struct err *err)
{
    struct secret *summands[SLOT_MAX] = {NULL};
    uint8_t nonce[NONCE_LEN];
    if (RAND_bytes(nonce, sizeof(nonce)) != 1)
        return in_software(ERR_INTERNAL, err);
    int rc = make_summands(s, summands, err);
    for (size_t i = 0; i < s->t->helper_count; i++) {
        if (rc == 0)
            rc = send_to(s, PARCEL_SUMMAND, &s->t->helpers[i], nonce, (struct key_handle){.secret = summands[i]}, err);
        secret_free(summands[i]);
    }
    return rc;
}

/* The sum's nonce records which splits went into it. */
static int sum(const struct action *s, struct err *err)
{
    uint8_t nonces[SLOT_MAX][NONCE_LEN], attempt[NONCE_LEN];
    struct key_handle total = {0};
    for (size_t i = 0; i < s->t->helper_count; i++)
        memcpy(nonces[i], s->t->request->parcels.at[i].nonce.p, NONCE_LEN);
    context_attempt((const uint8_t(*)[NONCE_LEN])nonces, s->t->helper_count, attempt);
    int rc = add_parcels(s, PARCEL_SUMMAND, &total.secret, err);
    if (rc == 0)
        rc = send_to(s, PARCEL_SUM, &s->t->successor, attempt, total, err);
    secret_free(total.secret);
    return rc;
}

static int accept_moved(const struct action *s, struct err *err)
{
    struct key_handle share = {0};
    TRY(receive_from(s, PARCEL_SHARE, 0, &share, err));
    int rc = share.secret != NULL ? check_commitment(s, share.secret, err) : 0;
    if (rc == 0)
        rc = seal_in_token(s, s->seal, share, err);
    s->ops->drop(s->v, &share);
    return rc;
}

/* Sums of different splits add up to a random value, which no commitment might reveal. */
static int accept_rebuilt(const struct action *s, struct err *err)
{
    const struct msg_token_parcel *parcels = s->t->request->parcels.at;
    struct secret *share = NULL;
    for (size_t i = 1; i < s->t->helper_count; i++)
        if (!bytes_equal(parcels[i].nonce, parcels[0].nonce))
            return err_set(err, ERR_INTEGRITY, "the sums belong to different attempts");
    int rc = add_parcels(s, PARCEL_SUM, &share, err);
    if (rc == 0)
        rc = check_commitment(s, share, err);
    if (rc == 0)
        rc = seal_in_memory(s, share, err);
    secret_free(share);
    s->result->has_commitment = true;
    return rc;
}

static int accept_share(const struct action *s, struct err *err)
{
    return s->t->helper_count == 1 ? accept_moved(s, err) : accept_rebuilt(s, err);
}

static int reseal(const struct action *s, struct err *err)
{
    struct key_handle share = {0};
    enum key new_seal = KEY_SEAL;
    TRY(find_seal(s->v, s->t->successor.seal, &new_seal, err));
    if (s->seal != KEY_SEAL || new_seal != KEY_NEXT_SEAL)
        return err_set(err, ERR_KEYS, "a share is resealed only from the older seal key to the newer one");
    TRY(unwrap_own(s, &share, err));
    int rc = seal_in_token(s, new_seal, share, err);
    s->ops->drop(s->v, &share);
    return rc;
}

/* An action needs consent if something leaves this token for another. */
static const struct {
    int (*run)(const struct action *s, struct err *err);
    bool needs_consent;
} actions[] = {
    [TOKEN_ACTION_MOVE] = {move, true},      [TOKEN_ACTION_SPLIT] = {split, true},
    [TOKEN_ACTION_SUM] = {sum, true},        [TOKEN_ACTION_ACCEPT] = {accept_share, false},
    [TOKEN_ACTION_RESEAL] = {reseal, false},
};

static int check_consent(const struct tokend_config *c, const struct transfer *t, uint64_t *ret_given_ms,
                         struct err *err)
{
    struct consent consent;
    struct bytes replaced = t->request->replaced;
    struct err why = {0};
    int rc = consent_load(c, replaced, &consent, &why);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, ERR_REFUSED, "the operator of %s has not run `enfilade node consent --replace %.*s`",
                       c->node, (int)replaced.len, (const char *)replaced.p);
    if (rc != 0)
        return err_set(err, ERR_REFUSED, "the consent cannot be used: %s", why.text);
    *ret_given_ms = consent.given_ms;
    return consent_allows(&consent, t, clock_system_now_ms(), err);
}

static int list_consent(void *arg, const struct consent *c, const struct err *fault, struct err *err)
{
    struct transfer_result *r = arg;
    (void)fault;
    if (c == NULL || clock_system_now_ms() >= c->expires_ms)
        return 0;
    if (r->consent_count == REPAIR_CONSENTS_MAX)
        return err_set(err, ERR_FULL, "there are more than %u consents; withdraw some", REPAIR_CONSENTS_MAX);
    const char *replaced = memcpy(r->consent_names[r->consent_count].replaced, c->replaced, sizeof(c->replaced));
    const char *successor =
        memcpy(r->consent_names[r->consent_count].successor, c->successor.node, sizeof(c->successor.node));
    r->consents[r->consent_count++] =
        (struct msg_repair_consent){bytes_str(replaced), bytes_str(successor), c->given_ms};
    return 0;
}

static int list_consents(const struct tokend_config *c, struct transfer_result *result, struct msg_token_repaired *ret,
                         struct err *err)
{
    result->consent_count = 0;
    TRY(consent_each(c, list_consent, result, err));
    ret->consents.at = result->consents;
    ret->consents.count = result->consent_count;
    return 0;
}

static void describe(struct transfer_result *r, struct msg_token_repaired *ret)
{
    for (size_t i = 0; i < r->parcel_count; i++) {
        const struct parcel *p = &r->parcels[i];
        r->views[i] = (struct msg_token_parcel){BYTES_OF(p->nonce), BYTES_OF(p->wrapped),
                                                BYTES(p->encapsulated.at, p->encapsulated.len)};
    }
    ret->parcels.at = r->views;
    ret->parcels.count = r->parcel_count;
    ret->point = r->has_share ? BYTES_OF(r->point) : BYTES_NONE;
    ret->sealed = r->has_share ? BYTES_OF(r->sealed) : BYTES_NONE;
    ret->encapsulated = BYTES(r->encapsulated.at, r->encapsulated.len);
    ret->commitment = r->has_commitment ? BYTES_OF(r->commitment) : BYTES_NONE;
    ret->is_verified = r->is_verified;
}

int transfer_run(struct vault *v, const struct tokend_config *c, const struct msg_token_repair *m,
                 struct transfer_result *result, struct msg_token_repaired *ret, struct err *err)
{
    const struct request_self self = vault_self(v, c);
    struct transfer t;
    *ret = (struct msg_token_repaired){.id = 0};
    if (m->step == TOKEN_ACTION_CONSENTS && m->replaced.len == 0)
        return list_consents(c, result, ret, err);
    TRY(transfer_request_check(m, &self, &t, err));
    if (actions[t.action].needs_consent)
        TRY(check_consent(c, &t, &ret->consent_ms, err));
    if (m->is_query != 0)
        return 0;
    const struct party *party = t.action == TOKEN_ACTION_ACCEPT ? &t.successor : &t.helpers[t.own];
    struct action s = {.v = v, .ops = release_ops_for(v), .t = &t, .self = party, .result = result};
    memset(result, 0, sizeof(*result));
    TRY(find_seal(v, party->seal, &s.seal, err));
    int rc = actions[t.action].run(&s, err);
    TRY(vault_confirm(v, err)); /* also after an error, so that no other node is blamed for a stale handle */
    TRY(rc);
    describe(result, ret);
    return 0;
}
