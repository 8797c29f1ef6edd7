/* harvest: verifies a Release, and unwraps the shares and tags in it. */
#include "orchestrator/walk/harvest.h"
#include "common/admission/holders.h"
#include "common/admission/link_expiry.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/ledger/entry.h"
#include "common/walk/key_result.h"
#include <stdio.h>
#include <string.h>

#define WRAPPED_SHARE_LEN SEALED_LEN

void harvest_init(struct harvested *g)
{
    memset(g, 0, sizeof(*g));
    buf_init(&g->body, LINK_BODY_MAX);
    buf_init(&g->entry, ENTRY_MAX);
    buf_init(&g->receipt, RECEIPT_MAX);
}

void harvest_forget(struct harvested *g)
{
    secret_free(g->share);
    secret_free(g->result);
    g->share = g->result = NULL;
    for (unsigned i = 0; i <= SLOT_MAX; i++) {
        secret_free(g->tag[i]);
        g->tag[i] = NULL;
    }
}

void harvest_done(struct harvested *g)
{
    harvest_forget(g);
    buf_done(&g->body);
    buf_done(&g->entry);
    buf_done(&g->receipt);
}

/* ---- the key of the answer */

static int fill_session(const struct harvest_order *o, struct session_fields *f, struct err *err)
{
    *f = (struct session_fields){
        .profile = o->node->profile, .node = bytes_str(o->node->name), .stage = o->stage, .slot = o->slot};
    ec_point_spki_hash(o->node->kem, f->kem_hash);
    memcpy(f->sid, o->expect->sid, HASH_LEN);
    memcpy(f->prevhash, o->prevhash, HASH_LEN);

    /* Each member of the previous stage adds a lock to the key, so the answer is useless to a workload that skipped
     * that stage. */
    for (size_t i = 0; i < o->previous_count; i++) {
        const struct harvested *a = &o->previous[i];
        if (a->tag[o->slot] == NULL)
            return err_set(err, ERR_INTERNAL, "no tag from %s for slot %u", a->node, o->slot);
        TRY(derive_lock(a->tag[o->slot], bytes_str(a->node), f->node, f->lock[f->lock_count++]));
    }
    return 0;
}

/* ---- what is in it */

static int open_share(const struct harvest_order *o, const struct document *envelope, const struct secret *kek,
                      struct bytes wrapped, uint8_t ret[SHARE_LEN], struct harvested *g, struct err *err)
{
    const struct envelope *e = &envelope->envelope;
    const struct envelope_member *m = holders_find(envelope, &o->chain->chain, o->stage, o->slot);
    struct secret *share = NULL;
    if (m == NULL)
        return err_set(err, ERR_CHAIN, "the envelope has no slot %u in stage %u", o->slot, o->stage);

    struct share_fields f = {.profile = m->profile,
                             .network = bytes_str(envelope->network),
                             .policy_name = bytes_str(e->policy_name),
                             .generation = e->generation,
                             .stage = o->stage,
                             .slot = m->commitment_slot != 0 ? m->commitment_slot : o->slot};
    memcpy(f.owner, e->owner, sizeof(f.owner));
    memcpy(f.envelope_id, e->id, sizeof(f.envelope_id));

    /* The commitment keeps a member from handing out a wrong share unnoticed. */
    int rc = share_open(kek, wrapped, &f, m->commitment, &share);
    if (envelope == o->envelope) {
        g->is_unverified = m->is_unverified;
        memcpy(g->commitment, m->commitment, HASH_LEN);
        g->is_shut = rc == ERR_SIGNATURE;
    }

    if (rc == ERR_COMMITMENT)
        return err_set(err, rc, "its share is not the one that was sealed for it");
    if (rc != 0)
        return err_set(err, rc, "its wrapped share does not open under this session's key");

    memcpy(ret, secret_borrow(share).p, SHARE_LEN);
    secret_free(share);
    return 0;
}

static int open_shares(const struct harvest_order *o, const struct secret *kek, const struct msg_answer *a,
                       struct harvested *g, struct err *err)
{
    const size_t other_count = o->chain->chain.other_count;
    struct secret *all = NULL;
    if (a->share.len != WRAPPED_SHARE_LEN)
        return err_set(err, ERR_FORMAT, "its wrapped share has %zu bytes, not %d", a->share.len, WRAPPED_SHARE_LEN);
    if (a->other_shares.len != other_count * WRAPPED_SHARE_LEN)
        return err_set(err, ERR_FORMAT, "its answer does not have one share for each envelope");

    TRY(secret_new((1 + other_count) * SHARE_LEN, &all));
    int rc = open_share(o, o->envelope, kek, a->share, secret_write(all), g, err);
    for (size_t i = 0; i < other_count && rc == 0; i++) {
        const struct bytes wrapped = BYTES(a->other_shares.p + i * WRAPPED_SHARE_LEN, WRAPPED_SHARE_LEN);
        rc = open_share(o, o->others[i], kek, wrapped, secret_write(all) + (i + 1) * SHARE_LEN, g, err);
    }

    if (rc == 0)
        g->share = all;
    else
        secret_free(all);
    return rc;
}

static int open_tags(const struct harvest_order *o, const struct secret *kek, const struct msg_answer *a,
                     struct harvested *g, struct err *err)
{
    const struct chain *c = &o->chain->chain;
    const struct chain_stage *next = o->stage < c->stage_count ? &c->stages[o->stage] : NULL;
    size_t expected = next != NULL ? next->count : 0;
    if (a->tags.count != expected)
        return err_set(err, ERR_FORMAT, "%zu chain tags, not %zu", a->tags.count, expected);

    for (size_t i = 0; i < expected; i++) {
        unsigned slot = next->members[i].slot;
        const struct msg_wrapped_tag *t = NULL;
        for (size_t j = 0; j < a->tags.count; j++) {
            if (a->tags.at[j].slot == slot)
                t = &a->tags.at[j];
        }
        if (slot < 1 || slot > SLOT_MAX || t == NULL || t->tag.len != WRAPPED_TAG_LEN || g->tag[slot] != NULL)
            return err_set(err, ERR_FORMAT, "no good chain tag for slot %u of the next stage", slot);

        int rc = share_open_tag(kek, t->tag, &g->tag[slot]);
        if (rc != 0)
            return err_set(err, rc, "the chain tag for slot %u does not open under this session's key", slot);
    }
    return 0;
}

static int open_result(const struct harvest_order *o, const struct key_result_session *s, const struct msg_answer *a,
                       struct harvested *g, struct err *err)
{
    const struct chain *c = &o->chain->chain;
    const struct envelope_key *key = &o->envelope->envelope.key;
    const bool is_requested = o->stage == c->stage_count && c->input.use != KEY_USE_NONE;
    const struct bytes wrapped = key->type == KEY_TYPE_P256 ? a->result : a->signature;
    if (a->result.len + a->signature.len > (is_requested ? wrapped.len : 0))
        return err_set(err, ERR_FORMAT, "its answer has a result that was not requested");
    if (!is_requested)
        return 0;

    int rc = key_result_open(s, c->input.use, key->type, wrapped, &g->result);
    if (rc != 0)
        return err_set(err, rc, "the result of its key does not open under this session's key");

    if (c->input.use != KEY_USE_SIGN)
        return 0;

    /* No commitment covers a signature, so only this check keeps a member from returning a wrong one. */
    rc = sign_scheme_verify(c->input.scheme, key->type, key->public, chain_input_data(&c->input),
                            secret_borrow(g->result));
    if (rc != 0)
        return err_set(err, rc, "its signature is not by the key that the envelope names");
    return 0;
}

/* The caller wipes *f and frees *kek, also after an error. */
static int unwrap_answer(const struct harvest_order *o, const struct msg_answer *a, struct session_fields *f,
                         struct secret **kek, struct harvested *g, struct err *err)
{
    TRY(fill_session(o, f, err));
    TRY(share_kek(o->e, o->node->kem, f, kek));

    TRY(open_shares(o, *kek, a, g, err));
    TRY(open_tags(o, *kek, a, g, err));
    return open_result(o, &(struct key_result_session){o->e, o->node->kem, f, *kek}, a, g, err);
}

static int open_answer(const struct harvest_order *o, struct bytes answer, struct harvested *g, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(message_unpack(MESSAGE_ANSWER, answer, &m, err));

    struct session_fields f;
    struct secret *kek = NULL;
    int rc = unwrap_answer(o, &m->answer, &f, &kek, g, err);

    wipe(&f, sizeof(f));
    secret_free(kek);
    return rc;
}

/* ---- the link */

static int read_body(const struct harvest_order *o, struct bytes body, struct harvested *g, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(link_parse(body, &m, err));
    g->roster_version = m->link_body.roster_version;
    g->status_version = m->link_body.status_version;

    /* A member could date its link so that this host accepts it and a later node does not (route.h). */
    const struct link_expiry_walk life = {.policy = o->policy, .chain = o->chain};
    g->is_oddly_dated = m->link_body.issued_ms > o->expect->now_ms ||
                        (m->link_body.not_after_ms != o->chain->expires_ms && !link_expiry_is_limited(&life, o->stage));

    size_t used = 0;
    for (size_t i = 0; i < m->link_body.factors.count; i++) {
        struct bytes name = m->link_body.factors.at[i].name;
        int n = snprintf(g->factors + used, sizeof(g->factors) - used, "%s%.*s", i > 0 ? "," : "", PRINTF_BYTES(name));
        if (n < 0 || (size_t)n >= sizeof(g->factors) - used)
            break; /* for people only */
        used += (size_t)n;
    }

    return 0;
}

static int keep_link(const struct harvest_order *o, const struct msg_link *link, struct harvested *g, struct err *err)
{
    buf_put(&g->body, link->body);
    buf_put(&g->entry, link->entry);
    buf_put(&g->receipt, link->receipt);
    if (!buf_ok(&g->body) || !buf_ok(&g->entry) || !buf_ok(&g->receipt))
        return err_set(err, ERR_TOO_LONG, "its link is longer than the limit");
    return read_body(o, link->body, g, err);
}

/* A node dates a new link by its own clock. If that is far from ours, the error should name the clocks. */
static int explain_clock_skew(const struct links_expect *x, const struct msg_link *link, int rc, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    if (rc != ERR_LINK || link_parse(link->body, &m, NULL) != 0)
        return rc;

    uint64_t at = m->link_body.issued_ms, until = m->link_body.not_after_ms;
    if (at <= x->now_ms + x->skew_ms && until + x->skew_ms >= x->now_ms)
        return rc;

    return err_set(err, ERR_CLOCK, "its clock says %s, this host's %s: correct the one that is wrong",
                   time_text(at).text, time_text(x->now_ms).text);
}

static int check_link(const struct harvest_order *o, const struct msg_link *link, struct bytes answer,
                      struct link_seen *ret, struct err *err)
{
    struct mirrors mirrors = {.count = 0};
    const struct link_member from = {
        .slot = o->slot, .node = bytes_str(o->node->name), .log = &o->node->log, .mirrors = &mirrors};
    const struct policy_template *p = policy_template(&o->policy->policy, o->chain->chain.template);
    if (p == NULL || o->stage == 0 || o->stage > p->stage_count)
        return err_set(err, ERR_CHAIN, "the policy has no stage %u", o->stage);

    enum audit_level audit = p->stages[o->stage - 1].audit;
    if (audit != AUDIT_LOCAL)
        mirrors.count = roster_mirrors(o->roster, from.node, mirrors.key);

    int rc = link_check(o->expect, link, o->stage, audit, &from, o->prevhash, answer, ret, err);
    return rc != 0 ? explain_clock_skew(o->expect, link, rc, err) : 0;
}

int harvest(const struct harvest_order *o, const struct msg_link *link, struct bytes answer, struct harvested *g,
            struct err *err)
{
    /* The link is checked first, so that no share is used whose release the node has not logged. */
    struct link_seen seen;
    int rc = check_link(o, link, answer, &seen, err);
    if (rc == 0)
        rc = keep_link(o, link, g, err);
    if (rc == 0)
        rc = open_answer(o, answer, g, err);
    if (rc != 0) {
        if (err != NULL && err->code != rc)
            err_plain(err, rc);
        return rc;
    }

    g->slot = o->slot;
    snprintf(g->node, sizeof(g->node), "%s", o->node->name);
    memcpy(g->link_hash, seen.hash, HASH_LEN);
    g->entry_index = seen.entry_index;
    return 0;
}
