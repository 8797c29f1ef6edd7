/* seal: stage secrets, shares, payload and signature of one envelope. */
#include "orchestrator/seal/seal.h"
#include "common/admission/post_quantum.h"
#include "common/admission/rules.h"
#include "common/base/cleanup.h"
#include "common/crypto/keywrap.h"
#include "common/crypto/payload.h"
#include "common/documents/policy_owners.h"
#include "common/documents/roster_attestation.h"
#include "common/documents/roster_keys.h"
#include "common/documents/secret_kind.h"
#include "common/documents/team.h"
#include "common/documents/write.h"
#include "common/walk/share.h"
#include "orchestrator/seal/recovery_share.h"
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct sealing {
    const struct seal_order *o;
    struct document doc;
    struct envelope_stage *stages;
    const struct note_key *owner; /* of the policy */
    struct envelope_sharing sharings[TEMPLATES_MAX];
    struct secret *secrets[STAGES_ALL_MAX];
    struct secret *dek, *key;
    struct buf payload;       /* when it goes inside */
    struct arena ciphertexts; /* of ML-KEM */
    EVP_MD_CTX *hash;
};

/* ---- checks that give clearer messages than chain_check could */

static int find_owner(struct sealing *s, struct err *err)
{
    const struct policy *p = &s->o->policy->policy;
    const uint8_t *team = s->o->team != NULL ? s->o->team : s->o->owner.public;
    const char *name = s->o->secret_name != NULL ? s->o->secret_name : "";
    if (!team_find_signer(s->o->root, team, name, s->o->owner.public, &s->doc.signed_by))
        return err_set(err, ERR_POLICY, "this key is not a holder or writer of the secret");

    s->owner = policy_owners_find(s->o->policy, team);
    if (s->owner == NULL)
        return err_set(err, ERR_POLICY, "policy %s does not name this owner key: its owners must be listed", p->name);
    return 0;
}

/* How many stages from `first` on are of one template. */
static size_t run_of(const struct seal_order *o, size_t first)
{
    size_t end = first;
    while (end < o->stage_count && str_equal(o->stages[end].template, o->stages[first].template))
        end++;
    return end - first;
}

static int check_stages(const struct policy *p, const struct policy_template *t, const struct seal_stage *given,
                        size_t count, struct err *err)
{
    if (count != t->stage_count)
        return err_set(err, ERR_POLICY, "policy %s has %zu stages, %zu were given", p->name, t->stage_count, count);

    for (size_t i = 0; i < count; i++) {
        const struct seal_stage *g = &given[i];
        if (!str_equal(g->name, t->stages[i].name))
            return err_set(err, ERR_POLICY, "stage %zu of policy %s is '%s', not '%s'", i + 1, p->name,
                           t->stages[i].name, g->name);
        if (g->need < t->stages[i].need || g->need < 1 || g->need > g->count || g->count > SLOT_MAX)
            return err_set(err, ERR_POLICY, "stage %s: needs %u of %zu members; the policy requires at least %u",
                           g->name, g->need, g->count, t->stages[i].need);
    }
    return 0;
}

static int check_order(const struct seal_order *o, struct err *err)
{
    const struct policy *p = &o->policy->policy;
    const struct policy_template *before = NULL;
    bool listed = false;
    for (size_t i = 0; i < p->operation_count; i++)
        listed = listed || str_equal(p->operations[i], o->operation);
    if (!listed)
        return err_set(err, ERR_POLICY, "policy %s has no operation '%s'", p->name, o->operation);

    if (o->stage_count == 0)
        return check_stages(p, p->templates, o->stages, 0, err);
    for (size_t i = 0; i < o->stage_count; i += run_of(o, i)) {
        const char *name = o->stages[i].template;
        const struct policy_template *t = policy_template(p, name);
        if (t == NULL || (before != NULL && t <= before))
            return err_set(err, ERR_POLICY, "policy %s has no template '%s' at this position", p->name, name);

        if (check_stages(p, t, o->stages + i, run_of(o, i), err) != 0)
            return name[0] != '\0' ? err_wrap(err, ERR_POLICY, "template %s", name) : ERR_POLICY;

        const struct seal_stage *last = &o->stages[i + t->stage_count - 1];
        if (o->key.use != KEY_USE_NONE && last->need != 1)
            return err_set(err, ERR_POLICY, "one token uses the key, so the last stage, %s, must have need 1",
                           last->name);
        before = t;
    }
    return 0;
}

/* ---- key attestations */

struct member {
    const struct roster_node *node;
    bool must_be_attested;
};

static int add_member(const struct policy_stage *rules, const struct roster_node *node, struct member *all,
                      size_t *count, struct err *err)
{
    size_t at = 0;
    if (rules->hsm_keys == HSM_KEYS_ATTESTED) /* even a member that no chain would list could open its share */
        TRY(rules_filters(rules, node, err));

    for (; at < *count && all[at].node != node; at++)
        if (roster_attestation_shares_device(all[at].node, node))
            return err_set(err, ERR_POLICY, "nodes %s and %s use the same device, %s %s: seal to only one of them",
                           all[at].node->name, node->name, node->vendor, node->attestation.device);

    if (at == *count)
        all[(*count)++] = (struct member){node, false};
    all[at].must_be_attested |= rules->hsm_keys == HSM_KEYS_ATTESTED;
    return 0;
}

static int check_attestations(const struct seal_order *o, struct err *err)
{
    const struct policy *p = &o->policy->policy;
    struct member all[STAGES_ALL_MAX * SLOT_MAX];
    size_t count = 0, place = 0; /* place: of the stage in its template */
    for (const struct seal_stage *s = o->stages; s < o->stages + o->stage_count; s++) {
        place = s > o->stages && str_equal(s[-1].template, s->template) ? place + 1 : 0;
        for (size_t i = 0; i < s->count; i++) {
            const struct roster_node *node = roster_find(o->roster, bytes_str(s->nodes[i]));
            if (node != NULL) /* seal_member refuses the others */
                TRY(add_member(&policy_template(p, s->template)->stages[place], node, all, &count, err));
        }
    }

    for (const struct member *m = all; m < all + count; m++) {
        if (m->must_be_attested && o->verifier.verify == NULL)
            return err_set(err, ERR_POLICY, "this program cannot verify the key attestation of %s", m->node->name);
        if (roster_attestation_exists(m->node) && o->verifier.verify != NULL)
            TRY(o->verifier.verify(o->verifier.arg, p, m->node, m->must_be_attested, err));
    }
    return 0;
}

static bool is_hybrid(const struct seal_order *o)
{
    return post_quantum_applies(&o->policy->policy, o->earlier);
}

static int check_hybrid(const struct seal_order *o, struct err *err)
{
    if (!is_hybrid(o))
        return 0;

    TRY(mlkem_require(err));
    for (size_t s = 0; s < o->stage_count; s++)
        for (size_t i = 0; i < o->stages[s].count; i++) {
            const struct roster_node *node = roster_find(o->roster, bytes_str(o->stages[s].nodes[i]));
            if (node != NULL) /* seal_member refuses the others */
                TRY(post_quantum_check_node(node, err));
        }
    return 0;
}

int seal_check(const struct seal_order *o, struct err *err)
{
    if (o->stage_count > STAGES_ALL_MAX || run_of(o, 0) > STAGE_MAX)
        return err_set(err, ERR_TOO_LONG, "more than %d stages, or %d in all templates", STAGE_MAX, STAGES_ALL_MAX);

    TRY(check_order(o, err));
    TRY(check_hybrid(o, err));
    return check_attestations(o, err);
}

/* ---- shares */

static int seal_share(const struct share_fields *f, const struct roster_node *node, bool with_mlkem,
                      const struct secret *share, const struct secret *salt, struct sealed_share *ret)
{
    struct ec_key *r = NULL;
    TRY(ec_key_new(&r));
    int rc = share_seal_hybrid(f, roster_keys_newest_seal(node), with_mlkem ? node->mlkem : BYTES_NONE, share,
                               secret_borrow(salt).p, r, ret);
    ec_key_free(r);
    return rc;
}

static int keep_ciphertext(struct sealing *s, const struct hybrid_ciphertext *c, struct envelope_member *m)
{
    if (c->len == 0)
        return 0;
    uint8_t *copy = arena_alloc(&s->ciphertexts, c->len, 1);
    if (copy == NULL)
        return ERR_NOMEM;

    memcpy(copy, c->at, c->len);
    m->mlkem_ciphertext = BYTES(copy, c->len);
    return 0;
}

static int seal_member(struct sealing *s, size_t stage, size_t i, const struct secret *share, const struct secret *salt,
                       struct err *err)
{
    const struct seal_order *o = s->o;
    const char *name = o->stages[stage].nodes[i];
    const struct roster_node *node = roster_find(o->roster, bytes_str(name));
    struct envelope_member *m = &s->stages[stage].members[i];
    const struct envelope_sharing *sharing = envelope_sharing(&s->doc.envelope, o->stages[stage].template);
    size_t place = (size_t)(&s->stages[stage] - sharing->stages); /* in its template */
    struct sealed_share sealed;

    if (node == NULL || (node->roles & NODE_HSM) == 0)
        return err_set(err, ERR_NOT_FOUND, "stage %s: the roster has no HSM node '%s'", o->stages[stage].name, name);
    if (!roster_shares_in_token(node)) /* no chain would list it, but it could open its share */
        TRY(rules_filters(&policy_template(&o->policy->policy, sharing->template)->stages[place], node, err));

    struct share_fields f = {.profile = node->profile,
                             .network = bytes_str(o->policy->network),
                             .policy_name = bytes_str(o->policy->policy.name),
                             .generation = o->generation,
                             .stage = place + 1,
                             .slot = i + 1,
                             .pin = envelope_pin_hash(&s->stages[stage]),
                             .is_bound = s->doc.envelope.is_bound,
                             .operation = bytes_str(o->operation),
                             .template = bytes_str(sharing->template)};
    memcpy(f.owner, s->owner->public, sizeof(f.owner));
    memcpy(f.envelope_id, o->id, sizeof(f.envelope_id));

    int rc = seal_share(&f, node, is_hybrid(o), share, salt, &sealed);
    if (rc == 0)
        rc = keep_ciphertext(s, &sealed.mlkem, m);
    if (rc != 0)
        return err_set(err, rc, "stage %s: cannot seal to %s", o->stages[stage].name, name);

    m->slot = (unsigned)i + 1;
    memcpy(m->node, node->name, sizeof(m->node));
    m->profile = node->profile;
    memcpy(m->seal, roster_keys_newest_seal(node), EC_POINT_LEN);
    memcpy(m->point, sealed.point, EC_POINT_LEN);
    memcpy(m->sealed, sealed.sealed, SEALED_LEN);
    memcpy(m->commitment, sealed.commitment, HASH_LEN);
    s->stages[stage].count++;
    return 0;
}

/* The salts lie on a polynomial too, so members that rebuild a lost share also rebuild the salt of its commitment. */
static int split_stage(const struct seal_stage *g, struct secret **ret_secret, struct secret **ret_shares,
                       struct secret **ret_salts)
{
    uint8_t x[SLOT_MAX];
    struct secret *salt = NULL;
    for (size_t i = 0; i < SLOT_MAX; i++)
        x[i] = (uint8_t)(i + 1);

    TRY(secret_random(SHARE_LEN, ret_secret));
    TRY(shamir_split(*ret_secret, g->need, x, (unsigned)g->count, rng_system(), ret_shares));

    TRY(secret_random(SALT_LEN, &salt));
    int rc = shamir_split(salt, g->need, x, (unsigned)g->count, rng_system(), ret_salts);
    secret_free(salt);
    return rc;
}

static int seal_stage(struct sealing *s, size_t stage, struct err *err)
{
    const struct seal_stage *g = &s->o->stages[stage];
    struct secret *shares[SLOT_MAX] = {NULL}, *salts[SLOT_MAX] = {NULL};
    memcpy(s->stages[stage].name, g->name, sizeof(g->name));
    s->stages[stage].need = g->need;
    if (s->o->pins != NULL)
        s->stages[stage].pin = s->o->pins[stage];

    s->stages[stage].members = calloc(g->count, sizeof(struct envelope_member));
    int rc = ERR_NOMEM;
    if (s->stages[stage].members != NULL)
        rc = split_stage(g, &s->secrets[stage], shares, salts);
    if (rc != 0)
        err_set(err, rc, "stage %s: cannot split its secret", g->name);

    for (size_t i = 0; rc == 0 && i < g->count; i++)
        rc = seal_member(s, stage, i, shares[i], salts[i], err);

    for (size_t i = 0; i < SLOT_MAX; i++) {
        secret_free(shares[i]);
        secret_free(salts[i]);
    }
    return rc;
}

static int make_dek(struct sealing *s)
{
    struct envelope *e = &s->doc.envelope;
    if (e->sharings[0].template[0] == '\0')
        return share_dek(e->id, e->generation, s->secrets, e->stage_count, &s->dek);

    /* With templates the data key is random, and each template's stages give a key that wraps it. */
    TRY(secret_random(WRAPPED_DEK_LEN - KEYWRAP_OVERHEAD, &s->dek));
    for (struct envelope_sharing *one = e->sharings; one < e->sharings + e->sharing_count; one++) {
        struct secret *made = NULL;
        TRY(share_dek(e->id, e->generation, s->secrets + (one->stages - e->stages), one->stage_count, &made));
        int rc = share_wrap_dek(made, s->dek, one->wrapped);
        secret_free(made);
        TRY(rc);
    }
    return 0;
}

static int make_keys(struct sealing *s, struct err *err)
{
    struct envelope *e = &s->doc.envelope;
    int rc = make_dek(s);
    if (rc == 0)
        rc = share_dek_commitment(s->dek, e->dek_commitment);
    if (rc == 0)
        rc = share_payload_key(s->dek, &s->key);
    if (rc != 0)
        return err_set(err, rc, "cannot derive the envelope's keys");
    return 0;
}

/* ---- payload */

static int put_chunk(struct sealing *s, struct bytes chunk, struct err *err)
{
    if (EVP_DigestUpdate(s->hash, chunk.p, chunk.len) != 1)
        return err_set(err, ERR_INTERNAL, "cannot hash the payload");

    s->doc.envelope.payload_len += chunk.len;
    if (s->o->write != NULL)
        return s->o->write(s->o->arg, chunk, err);

    buf_put(&s->payload, chunk);
    if (!buf_ok(&s->payload))
        return err_set(err, ERR_USAGE, "the secret is too long to be stored in the envelope: detach it with --payload");
    return 0;
}

/* One piece is read ahead, because only that shows whether a full piece is the last. */
static int seal_pieces(struct sealing *s, struct payload *p, struct secret *room[2], struct err *err)
{
    uint8_t *chunk = malloc(PAYLOAD_CHUNK + PAYLOAD_TAG);
    if (chunk == NULL)
        return err_nomem(err);

    size_t len[2] = {0, 0};
    unsigned now = 0;
    int rc = s->o->read(s->o->arg, room[0], &len[0], err);
    for (bool last = false; rc == 0 && !last; now ^= 1) {
        len[now ^ 1] = 0;
        if (len[now] == PAYLOAD_CHUNK)
            rc = s->o->read(s->o->arg, room[now ^ 1], &len[now ^ 1], err);
        last = len[now ^ 1] == 0;

        if (rc == 0)
            rc = payload_chunk(p, BYTES(secret_borrow(room[now]).p, len[now]), last, chunk);
        if (rc == 0)
            rc = put_chunk(s, BYTES(chunk, len[now] + PAYLOAD_TAG), err);
    }

    free(chunk);
    return rc;
}

static int seal_payload(struct sealing *s, struct err *err)
{
    uint8_t aad[HASH_LEN];
    unsigned hash_len = HASH_LEN;
    struct payload *p = NULL;
    struct secret *room[2] = {NULL, NULL};

    context_payload(s->owner->public, s->o->id, s->o->generation, aad);
    s->hash = EVP_MD_CTX_new();
    int rc = s->hash != NULL && EVP_DigestInit_ex(s->hash, EVP_sha256(), NULL) == 1 ? 0 : ERR_NOMEM;
    if (rc == 0)
        rc = payload_new(s->key, BYTES_OF(aad), true, &p);
    if (rc == 0)
        rc = secret_new(PAYLOAD_CHUNK, &room[0]);
    if (rc == 0)
        rc = secret_new(PAYLOAD_CHUNK, &room[1]);
    if (rc == 0)
        rc = seal_pieces(s, p, room, err);
    if (rc == 0 && EVP_DigestFinal_ex(s->hash, s->doc.envelope.payload_hash, &hash_len) != 1)
        rc = ERR_INTERNAL;
    s->doc.envelope.payload = buf_view(&s->payload);

    payload_free(p);
    secret_free(room[0]);
    secret_free(room[1]);
    if (rc != 0 && err != NULL && err->code == 0)
        err_set(err, rc, "the payload: %s", err_advice_text(rc));
    return rc;
}

/* ---- the document */

static int fill_header(struct sealing *s, struct err *err)
{
    const struct seal_order *o = s->o;
    struct envelope *e = &s->doc.envelope;
    s->doc.type = DOCUMENT_ENVELOPE;
    memcpy(s->doc.network, o->policy->network, sizeof(s->doc.network));
    s->doc.issued_ms = o->issued_ms;
    s->doc.expires_ms = o->expires_ms;

    memcpy(e->id, o->id, sizeof(e->id));
    memcpy(e->owner, s->owner->public, sizeof(e->owner));
    e->generation = o->generation;
    e->origin = o->origin;
    e->key = o->key;
    e->is_bound = true;
    e->has_shared_salts = true;
    e->is_hybrid = is_hybrid(o);
    e->was_classical = e->is_hybrid && o->earlier != NULL && (!o->earlier->is_hybrid || o->earlier->was_classical);

    if (strlen(o->operation) > NAME_MAX_LEN)
        return err_set(err, ERR_FORMAT, "operation: name too long");
    WORDS_COPY(e->operation, o->operation);
    WORDS_COPY(e->secret_name, o->secret_name);
    WORDS_COPY(e->bridge_key, o->bridge_key);
    memcpy(e->policy_name, o->policy->policy.name, sizeof(e->policy_name));
    memcpy(e->policy_hash, o->policy->hash, HASH_LEN);

    return 0;
}

static int seal_stages(struct sealing *s, struct err *err)
{
    const struct seal_order *o = s->o;
    struct envelope *e = &s->doc.envelope;
    s->stages = calloc(o->stage_count, sizeof(*s->stages));
    if (s->stages == NULL)
        return err_nomem(err);

    e->stages = s->stages;
    e->stage_count = o->stage_count;
    e->sharings = s->sharings;
    for (size_t i = 0; i < o->stage_count; i += run_of(o, i)) {
        struct envelope_sharing *one = &e->sharings[e->sharing_count++];
        *one = (struct envelope_sharing){.stages = e->stages + i, .stage_count = run_of(o, i)};
        memcpy(one->template, o->stages[i].template, sizeof(one->template));
    }

    for (size_t i = 0; i < o->stage_count; i++)
        TRY(seal_stage(s, i, err));
    return 0;
}

/* Is there a chain that the policy admits for what was just sealed, by each of its templates? */
static int check_openable(const struct seal_order *o, const struct document *envelope, struct err *err)
{
    if (o->status == NULL)
        return 0;

    struct chain_world w = {.policy = o->policy, .envelope = envelope, .roster = o->roster, .status = o->status};
    for (size_t i = 0; i < envelope->envelope.sharing_count; i++) {
        const struct chain_request wish = {
            .operation = o->operation, .now_ms = o->issued_ms, .template = envelope->envelope.sharings[i].template};
        CLEANUP(buf_done) struct buf text;
        int rc = chain_choose(&w, &wish, &text, err);
        if (rc != 0)
            return err_wrap(err, rc, "no chain would open this envelope");
    }
    return 0;
}

static int sign(struct sealing *s, struct buf *ret_note, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    s->doc.expires_ms = secret_kind_expiry_ms(&s->doc.envelope, s->doc.expires_ms);
    TRY(document_write(&s->doc, &text, err));
    const struct note_key *signer = s->doc.signed_by.role == TEAM_FIRST_KEY ? s->owner : &s->doc.signed_by.key;
    TRY(note_sign_by(buf_view(&text), signer->name, &s->o->owner, ret_note, err));

    /* Read the result as a node would, so that a mistake shows now and not when the secret is needed. */
    CLEANUP_POINTER(document_unref) struct document *made = NULL;
    struct document_trust trust = {s->o->root, s->o->policy};
    TRY(document_open(buf_view(ret_note), trust, "envelope", &made, err));
    return check_openable(s->o, made, err);
}

static void sealing_done(struct sealing *s)
{
    for (size_t i = 0; i < STAGES_ALL_MAX; i++)
        secret_free(s->secrets[i]);
    if (s->stages != NULL)
        for (size_t i = 0; i < s->o->stage_count; i++)
            free(s->stages[i].members);
    free(s->stages);
    arena_done(&s->ciphertexts);
    arena_done(&s->doc.memory);
    secret_free(s->dek);
    secret_free(s->key);
    buf_done(&s->payload);
    EVP_MD_CTX_free(s->hash);
}

static int make_envelope(struct sealing *s, struct buf *ret_note, struct err *err)
{
    TRY(find_owner(s, err));
    TRY(fill_header(s, err));
    TRY(seal_stages(s, err));
    TRY(make_keys(s, err));
    TRY(recovery_share_seal_all(s->o->policy, s->dek, &s->doc, err));
    TRY(seal_payload(s, err));
    return sign(s, ret_note, err);
}

int seal(const struct seal_order *o, struct buf *ret_note, struct err *err)
{
    TRY(seal_check(o, err));

    CLEANUP(sealing_done) struct sealing s = {.o = o, .payload.max = SEAL_INLINE_MAX};
    return make_envelope(&s, ret_note, err);
}
