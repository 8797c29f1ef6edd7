/* issue: finds an existing grant or makes a new one, with its request to the token and its log entries. */
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "node/ledger/lost.h"
#include "node/release/device_grants.h"
#include "node/release/visit_inside.h"
#include "node/store/salts.h"
#include <stdio.h>
#include <string.h>

/* ---- quotas, which are checked before the token is asked, and counted with the grant */

/* Anyone can generate a guest's key, so all guests together count as one device. */
static const uint8_t *counted_key(const struct visit *v)
{
    static const uint8_t guests[HASH_LEN];
    return v->peer.is_guest ? guests : v->peer.key_hash;
}

static struct quota_facts quota_facts(const struct visit *v, size_t position)
{
    return (struct quota_facts){.policy = v->policy,
                                .envelope = v->envelopes[position],
                                .template = v->chain->chain.template,
                                .stage = v->begin->begin.stage,
                                .device = v->device,
                                .device_key = counted_key(v)};
}

/* Marks the quota that is used up in the verdict, for the operator. The verdict lists them in the policy's order. */
static void explain_quota(struct visit *v)
{
    const struct quota_terms *at = v->quota_used.factor;
    if (v->err.code != ERR_QUOTA || at == NULL)
        return;

    const struct factor *top = &v->stage->factors;
    size_t nth = 0;
    for (size_t i = 0; i < top->child_count && quota_of(&top->children[i]) != at; i++)
        nth += quota_of(&top->children[i]) != NULL;

    for (size_t i = 0; i < v->verdict->count; i++) {
        struct appraise_leaf *leaf = &v->verdict->leaf[i];
        if (!str_equal(leaf->name, "quota"))
            continue;
        if (nth > 0) {
            nth--;
            continue;
        }

        leaf->met = false;
        leaf->code = ERR_QUOTA;
        (void)snprintf(leaf->actual, sizeof(leaf->actual), "used up until %s", time_text(v->quota_used.end_ms).text);
        return;
    }
}

void issue_failed(struct visit *v, const struct err *err)
{
    v->err = *err;
    if (v->err.code == ERR_INTEGRITY)
        v->err.code = ERR_STORAGE;
    explain_quota(v);
}

/* ---- looking for an existing grant */

static int look(struct visit *v, struct store_txn *t, struct err *err)
{
    int rc = ERR_NOT_FOUND;
    if (!mutant("ONCE"))
        rc = grant_find(t, v->grant_key, &v->grant_owner, &v->grant, err);
    v->grant_found = rc == 0;
    if (rc != ERR_NOT_FOUND)
        return rc;

    /* There is no grant, so check that a new one could be stored before the token does any work. */
    uint64_t lost = 0;
    *err = (struct err){.code = 0};
    TRY(lost_walk(t, BYTES_OF(v->secrets[0].walk_id), &lost, err));
    TRY(device_grants_check(t, counted_key(v), v->now_ms, err));
    for (size_t i = 0; i < v->secret_count; i++) {
        struct quota_facts quota = quota_facts(v, i);
        quota.planned = i;
        TRY(visit_secret_blame(v, i, quota_check(t, &quota, v->now_ms, &v->quota_used, err)));
    }
    return visit_approvals_check_uses(v, t, err);
}

int issue_look(struct visit *v)
{
    if (mutant("LIE_REISSUE"))
        return ERR_REISSUE;

    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    TRY(store_begin(v->node->store, false, &t, &v->err));
    int rc = look(v, t, &err);
    store_abort(t);

    if (rc != 0 && err.code == 0)
        (void)err_set(&err, rc, "the table of grants cannot be read");
    if (rc != 0) {
        issue_failed(v, &err);
        return v->err.code;
    }

    if (v->grant_found)
        return grant_may_reissue(&v->grant, v->seen->prevhash, &v->err);
    return 0;
}

/* ---- the token's work */

static int make_link(struct visit *v)
{
    const struct msg_begin *b = &v->begin->begin;
    struct msg_link_body body = {.network = bytes_str(v->node->config->network),
                                 .sid = BYTES(v->sid, HASH_LEN),
                                 .eid = BYTES(v->eid, HASH_LEN),
                                 .chain_hash = BYTES(v->chain->hash, HASH_LEN),
                                 .policy_hash = BYTES(v->policy->hash, HASH_LEN),
                                 .envelope_hash = BYTES(v->envelopes[0]->hash, HASH_LEN),
                                 .generation = v->envelopes[0]->envelope.generation,
                                 .stage = b->stage,
                                 .slot = b->slot,
                                 .node = bytes_str(v->node->config->name),
                                 .prevhash = BYTES(v->seen->prevhash, HASH_LEN),
                                 .roster_version = v->roster->version,
                                 .status_version = v->status->version,
                                 .issued_ms = v->now_ms,
                                 .not_after_ms = judge_link_end(v)};

    if (mutant("LIE_DATE"))
        body.issued_ms += CLOCK_SKEW_MS;

    struct msg_factor met[APPRAISE_LEAVES_MAX];
    size_t count = 0;
    for (size_t i = 0; i < v->verdict->count; i++)
        if (v->verdict->leaf[i].met)
            met[count++] = (struct msg_factor){bytes_str(v->verdict->leaf[i].name)};
    body.factors.at = met;
    body.factors.count = count;

    v->link_body.len = 0; /* the token may be asked twice */
    TRY(link_make(&body, &v->link_body, &v->err));
    sha256(buf_view(&v->link_body), v->link_hash);
    return 0;
}

/* This function and the next list the members of the neighbouring stages, with their peer keys. */
static int previous_peers(struct visit *v, struct msg_token_peer ret[SLOT_MAX], size_t *ret_count)
{
    *ret_count = 0;
    for (size_t i = 0; i < v->seen->count; i++) {
        const struct link_seen *s = &v->seen->at[i];
        if (s->stage + 1 != v->begin->begin.stage)
            continue;
        const struct roster_node *o = roster_find(v->roster, s->node);
        if (o == NULL || *ret_count >= SLOT_MAX)
            return err_set(&v->err, ERR_LINK, "a link comes from a node that is not in the roster");
        const struct bytes point = BYTES(visit_keys_peer(v, o, s), EC_POINT_LEN);
        ret[(*ret_count)++] = (struct msg_token_peer){s->slot, bytes_str(o->name), point, BYTES(s->hash, HASH_LEN)};
    }
    return 0;
}

static int next_peers(struct visit *v, struct msg_token_peer ret[SLOT_MAX], size_t *ret_count)
{
    const struct chain *c = &v->chain->chain;
    *ret_count = 0;
    if (v->begin->begin.stage >= c->stage_count)
        return 0;

    const struct chain_stage *s = &c->stages[v->begin->begin.stage];
    for (unsigned slot = 1; slot <= SLOT_MAX; slot++)
        for (size_t i = 0; i < s->count; i++) {
            if (s->members[i].slot != slot)
                continue;
            const struct roster_node *o = roster_find(v->roster, bytes_str(s->members[i].node));
            if (o == NULL)
                return err_set(&v->err, ERR_CHAIN, "member %s is not in the roster", s->members[i].node);
            ret[(*ret_count)++] = (struct msg_token_peer){slot, bytes_str(o->name), BYTES_OF(o->peer), BYTES_NONE};
        }
    return 0;
}

/* For a key with a weakest template, lists the templates that this walk is at least as strong as. They come from the
 * current policy and not from the envelope, which the owner alone writes. */
static size_t templates_met(const struct visit *v, struct msg_factor ret[TEMPLATES_MAX])
{
    const struct policy *p = &v->policy->policy;
    const struct chain *c = &v->chain->chain;
    if (c->input.use == KEY_USE_NONE || v->begin->begin.stage != c->stage_count || c->template[0] == '\0')
        return 0;

    size_t count = (size_t)(policy_template(p, c->template) - p->templates) + 1;
    for (size_t i = 0; i < count; i++)
        ret[i].name = bytes_str(p->templates[i].name);
    return count;
}

static size_t other_shares(const struct visit *v, struct msg_token_share ret[CHAIN_ENVELOPES_MAX - 1])
{
    for (size_t i = 1; i < v->secret_count; i++) {
        const struct envelope *e = &v->envelopes[i]->envelope;
        const struct envelope_member *m = v->secrets[i].member;
        ret[i - 1] = (struct msg_token_share){.envelope_id = BYTES_OF(e->id),
                                              .generation = e->generation,
                                              .point = BYTES_OF(m->point),
                                              .sealed = BYTES_OF(m->sealed),
                                              .mlkem = m->mlkem_ciphertext};
    }
    return v->secret_count - 1;
}

int issue_question(struct visit *v, struct issue_question *ret)
{
    struct msg_token_release *r = &ret->message.token_release;
    const struct msg_begin *b = &v->begin->begin;
    const struct envelope_member *member = v->secrets[0].member;
    TRY(make_link(v));

    ret->message = (struct message){.type = MESSAGE_TOKEN_RELEASE};
    *r = (struct msg_token_release){
        .owner = BYTES_OF(v->envelopes[0]->envelope.owner),
        .policy_name = bytes_str(v->policy->name),
        .envelope_id = BYTES_OF(v->envelopes[0]->envelope.id),
        .generation = v->envelopes[0]->envelope.generation,
        .stage = b->stage,
        .slot = b->slot,
        .point = BYTES_OF(member->point),
        .sealed = BYTES_OF(member->sealed),
        .mlkem = member->mlkem_ciphertext,
        .session_key = b->session_key,
        .client_key_hash = BYTES(v->peer.key_hash, HASH_LEN),
        .client_nonce = b->client_nonce,
        .chain = v->chain->text,
        .prevhash = BYTES(v->seen->prevhash, HASH_LEN),
        .link_hash = BYTES(v->link_hash, HASH_LEN),
        .tag_profile = v->root->root.tag_profile,
        .pin = envelope_pin_hash(envelope_stage_of(&v->envelopes[0]->envelope, &v->chain->chain, b->stage)),
        .is_bound = v->envelopes[0]->envelope.is_bound,
        .templates = {ret->templates, templates_met(v, ret->templates)},
        .others = {ret->others, other_shares(v, ret->others)}};

    visit_quote_add(v, r);
    TRY(visit_approvals_pass_on(v, r));
    if (mutant("LIE_TAGS"))
        r->link_hash = BYTES(v->sid, HASH_LEN);
    r->previous.at = ret->previous;
    r->next.at = ret->next;
    TRY(previous_peers(v, ret->previous, &r->previous.count));
    TRY(visit_keys_name(v, ret));
    return next_peers(v, ret->next, &r->next.count);
}

int issue_answer(struct visit *v, const struct message *reply)
{
    if (reply->type != MESSAGE_TOKEN_ANSWER || reply->token_answer.answer.len == 0)
        return err_set(&v->err, ERR_TOKEN, "tokend sent an unexpected answer");

    buf_put(&v->answer, reply->token_answer.answer);
    if (!buf_ok(&v->answer))
        return err_set(&v->err, ERR_TOKEN, "tokend's answer is too long");
    return 0;
}

/* ---- one entry for each secret, and what is written with them */

/* The entry has only salted commitments. They prove what was checked to somebody who is given the salt, and reveal
 * nothing to other readers of the log. */
static void make_commitments(const struct visit *v, const struct envelope *e, struct visit_secret *s)
{
    struct th *t = th_begin("commit-evidence");
    th_add(t, BYTES_OF(s->salt));
    for (size_t i = 0; i < v->attest->evidence.count; i++)
        th_add(t, v->attest->evidence.at[i].data);
    th_finish(t, s->commit[0]);

    t = th_begin("commit-subject");
    th_add(t, BYTES_OF(s->salt));
    th_add_str(t, v->device != NULL ? v->device->id : "");
    th_add(t, BYTES(v->peer.key_hash, HASH_LEN));
    th_finish(t, s->commit[1]);

    t = th_begin("commit-secret");
    th_add(t, BYTES_OF(s->salt));
    th_add(t, BYTES_OF(e->owner));
    th_add(t, BYTES_OF(e->id));
    th_finish(t, s->commit[2]);
}

static void fill_entries(struct visit *v, uint64_t type)
{
    sha256(v->grant.link_body, v->link_hash);
    sha256(v->grant.answer, v->response_hash);

    for (size_t i = 0; i < v->secret_count; i++) {
        struct visit_secret *s = &v->secrets[i];
        make_commitments(v, &v->envelopes[i]->envelope, s);
        v->entries[i] = (struct msg_entry){.type = type,
                                           .walk_id = BYTES_OF(s->walk_id),
                                           .policy_hash = BYTES(v->policy->hash, HASH_LEN),
                                           .evidence = BYTES(s->commit[0], HASH_LEN),
                                           .subject = BYTES(s->commit[1], HASH_LEN),
                                           .secret = BYTES(s->commit[2], HASH_LEN),
                                           .link_hash = BYTES(v->link_hash, HASH_LEN),
                                           .response_hash = BYTES(v->response_hash, HASH_LEN)};
        visit_approvals_add_to_entry(v, &v->entries[i]);
        visit_evidence_add_to_entry(v, &v->entries[i]);
    }

    v->append = (struct log_append){
        .arg = v, .entry = v->entries[0], .following = v->entries + 1, .following_count = v->secret_count - 1};
    if (mutant("LIE_ENTRIES"))
        v->append.following_count = 0;
}

static int put_rows(struct visit *v, struct store_txn *t, uint64_t first_index, struct err *err)
{
    for (size_t i = 0; i < v->secret_count; i++) {
        struct msg_entry_details details;
        TRY(visit_approvals_store(v, t, first_index + i, err));
        if (visit_secret_details(v, i, &details))
            TRY(salts_put_details(t, first_index + i, v->secrets[i].salt, &details, err));
        else
            TRY(salts_put(t, first_index + i, v->secrets[i].salt, err));
    }
    return 0;
}

static int with_grant(struct log_append *a, struct store_txn *t, uint64_t entry_index, uint64_t time_ms,
                      struct err *err)
{
    struct visit *v = a->arg;
    if (time_ms >= v->chain->expires_ms)
        return err_set(err, ERR_EXPIRED, "the chain's not_after has passed");

    v->grant.entry_index = entry_index;
    v->grant.not_after_ms = grant_end(time_ms, v->chain->expires_ms);
    TRY(device_grants_add(t, counted_key(v), time_ms, err));
    TRY(grant_create(t, v->grant_key, &v->grant, err));
    if (v->envelopes[0]->envelope.key.use != KEY_USE_NONE)
        TRY(grant_keep_input(t, &v->grant, &v->begin->begin, v->peer.key_hash, err));

    for (size_t i = 0; i < v->secret_count; i++) {
        const struct quota_facts quota = quota_facts(v, i);
        TRY(visit_secret_blame(v, i, quota_take(t, &quota, time_ms, &v->quota_used, err)));
    }
    return put_rows(v, t, entry_index, err);
}

int issue_grant(struct visit *v)
{
    v->grant = (struct grant){.link_body = buf_view(&v->link_body), .answer = buf_view(&v->answer)};
    memcpy(v->grant.prevhash, v->seen->prevhash, HASH_LEN);
    fill_entries(v, ENTRY_GRANT);
    v->append.with = with_grant;
    return 0;
}

static int with_reissue(struct log_append *a, struct store_txn *t, uint64_t entry_index,
                        [[maybe_unused]] uint64_t time_ms, struct err *err)
{
    struct visit *v = a->arg;
    TRY(grant_reissue(t, v->grant_key, v->seen->prevhash, err));
    return put_rows(v, t, entry_index, err);
}

int issue_reissue(struct visit *v)
{
    /* The number of reissues is limited, so none is spent while the token cannot sign its entry. */
    if (str_equal(v->node->token->health(v->node->token), "absent"))
        return err_set(&v->err, ERR_TOKEN, "the token is absent");

    fill_entries(v, ENTRY_REISSUE);
    v->append.with = with_reissue;
    return 0;
}
