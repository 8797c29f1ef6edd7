/* judge: the checks of a Begin, cheap ones first, and those that are made again when documents have changed. */
#include "common/admission/chain.h"
#include "common/admission/enrolled_keys.h"
#include "common/admission/guest.h"
#include "common/admission/holders.h"
#include "common/admission/link_expiry.h"
#include "common/admission/post_quantum.h"
#include "common/admission/rules.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/yaml_scan.h"
#include "common/crypto/mlkem.h"
#include "common/documents/devices.h"
#include "common/documents/expiry.h"
#include "common/documents/roster_keys.h"
#include "common/documents/shelf_archive.h"
#include "node/release/peer.h"
#include "node/release/visit_inside.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* A stage is 4 YAML values and a member 3. A chain has fewer than 64 keys at its top. */
#define CHAIN_VALUES_MAX (STAGE_MAX * (4 + 3 * SLOT_MAX) + CHAIN_ENVELOPES_MAX + 64)

/* ---- Begin: documents */

static void want(struct wants *w, enum document_type type, struct bytes name, struct bytes hash)
{
    if (w->count < COUNT_OF(w->at))
        w->at[w->count++] = (struct msg_document_want){bytes_str(document_type_name(type)), name, hash};
}

/* Asks for the network's documents of which the workload has a newer version. With a newer root it also asks for the
 * workload's status, whatever its version. A new status key begins at version 1, so that root alone would leave this
 * node without a status. */
static void want_newer(struct visit *v, struct wants *w)
{
    static const enum document_type types[] = {DOCUMENT_ROOT, DOCUMENT_ROSTER, DOCUMENT_INVENTORY, DOCUMENT_STATUS};
    const struct msg_begin *b = &v->begin->begin;
    bool wants_root = false;

    for (size_t i = 0; i < COUNT_OF(types); i++) {
        const struct document *ours = shelf_find(v->node->shelf, types[i], BYTES_NONE);
        for (size_t j = 0; j < b->versions.count; j++) {
            const struct msg_document_version *theirs = &b->versions.at[j];
            bool is_newer = theirs->version > (ours != NULL ? ours->version : 0);
            bool follows_root = wants_root && types[i] == DOCUMENT_STATUS && ours != NULL &&
                                !bytes_equal(theirs->hash, BYTES(ours->hash, HASH_LEN));
            if (!bytes_is(theirs->type, document_type_name(types[i])) || !(is_newer || follows_root))
                continue;

            want(w, types[i], BYTES_NONE, theirs->hash);
            wants_root = wants_root || types[i] == DOCUMENT_ROOT;
        }
    }
}

bool judge_is_about(const struct visit *v, const struct msg_document_version *theirs, struct bytes envelope_name)
{
    return v->chain->chain.other_count == 0 || bytes_equal(theirs->name, envelope_name);
}

/* Could the workload have a repair record that explains its chain? It is asked only once, because it may be the
 * workload that lags behind. */
static bool may_lack_repairs(const struct visit *v, const struct document *envelope)
{
    const struct msg_begin *b = &v->begin->begin;
    const struct document *roster = shelf_roster(v->node->shelf);
    const struct document *status = shelf_status(v->node->shelf);
    if (roster == NULL || v->peer.has_offered)
        return false;

    for (size_t i = 0; i < b->versions.count; i++) {
        const struct msg_document_version *theirs = &b->versions.at[i];
        bool names_repairs = bytes_is(theirs->type, HOLDERS_VERSION_TYPE) && theirs->version > 0;
        if (names_repairs && judge_is_about(v, theirs, bytes_str(envelope->name)))
            return !bytes_equal(theirs->hash, BYTES(envelope->envelope.repairs.digest, HASH_LEN)) &&
                   !holders_match_chain(envelope, &v->chain->chain, roster, status);
    }
    return false;
}

static struct document *hold(const struct node *n, enum document_type type)
{
    struct document *d = shelf_find(n->shelf, type, BYTES_NONE);
    return d != NULL ? document_ref(d) : NULL;
}

/* Each is referenced at once, because loading the next one may evict it. */
static void take_envelopes(struct visit *v, struct wants *w)
{
    const struct chain *c = &v->chain->chain;
    for (size_t i = 0; i < chain_envelope_count(c); i++) {
        const uint8_t *hash = chain_envelope_hash(c, i);
        shelf_load_archived(v->node->shelf, DOCUMENT_ENVELOPE, BYTES_NONE, hash);
        struct document *envelope = shelf_find_hash(v->node->shelf, DOCUMENT_ENVELOPE, hash);
        if (envelope == NULL || may_lack_repairs(v, envelope))
            want(w, DOCUMENT_ENVELOPE, BYTES_NONE, BYTES(hash, HASH_LEN));
        else
            v->envelopes[i] = document_ref(envelope);
    }
}

static int take_documents(struct visit *v, struct wants *w)
{
    struct node *n = v->node;
    if (!mutant("NEWER_NAMED"))
        want_newer(v, w);

    const struct chain *c = &v->chain->chain;
    shelf_load_archived(n->shelf, DOCUMENT_POLICY, BYTES_NONE, c->policy_hash);
    if (shelf_find_hash(n->shelf, DOCUMENT_POLICY, c->policy_hash) == NULL)
        want(w, DOCUMENT_POLICY, BYTES_NONE, BYTES(c->policy_hash, HASH_LEN));
    take_envelopes(v, w);

    struct document *policy = shelf_find_hash(n->shelf, DOCUMENT_POLICY, c->policy_hash);
    if (w->count > 0)
        return 0;
    if (policy == NULL) /* loading the envelopes has evicted it */
        return ERR_BUSY;

    const size_t count = chain_envelope_count(c);
    assert(count > 0);
    v->secrets = calloc(count, sizeof(*v->secrets));
    v->entries = calloc(count, sizeof(*v->entries));
    if (v->secrets == NULL || v->entries == NULL)
        return err_nomem(&v->err);
    v->secret_count = count;

    v->policy = document_ref(policy);
    v->root = hold(n, DOCUMENT_ROOT);
    v->roster = hold(n, DOCUMENT_ROSTER);
    v->inventory = hold(n, DOCUMENT_INVENTORY);
    v->status = hold(n, DOCUMENT_STATUS);

    if (!mutant("FRESH"))
        TRY(shelf_fresh(n->shelf, v->now_ms, &v->err));
    return 0;
}

static int check_halts(struct visit *v)
{
    if (status_halts(v->status, bytes_str(v->node->config->name), bytes_str(v->policy->name)))
        return err_set(&v->err, ERR_HALTED, "halted by the status document, version %llu",
                       (unsigned long long)v->status->version);
    if (status_revokes(v->status, REVOKED_NODE, bytes_str(v->node->config->name)))
        return err_set(&v->err, ERR_REVOKED, "this node is revoked by the status document");
    if (status_revokes(v->status, REVOKED_CHAIN, BYTES(v->chain->hash, HASH_LEN)))
        return err_set(&v->err, ERR_REVOKED, "this chain is revoked by the status document");

    for (size_t i = 0; i < v->secret_count; i++)
        if (v->envelopes[i]->expires_ms <= v->now_ms)
            return visit_secret_blame(
                v, i,
                err_set(&v->err, ERR_EXPIRED, "the envelope has expired: %s", expiry_advice(v->envelopes[i]).text));
    return 0;
}

/* The certificate must come from a device CA of the current root. A node's certificate is also accepted by TLS, but
 * must not open secrets. */
static int check_device_ca(struct visit *v)
{
    if (peer_has_device_ca(v->root, &v->peer))
        return 0;
    return err_set(&v->err, ERR_DEVICE, "the certificate was not issued by a device CA of the root document");
}

/* A guest must not have an enrolled key, or a device could evade its revocation and its quotas by posing as a guest. */
static int check_guest(struct visit *v)
{
    if (v->peer.needs_inventory)
        return err_set(&v->err, ERR_DEVICE, PEER_NOT_ENROLLED);
    TRY(guest_check_policy(&v->policy->policy, &v->err));

    struct device owner;
    int rc = devices_by_key(v->inventory, v->peer.key_hash, &owner, &v->err);
    if (rc == 0)
        return err_set(&v->err, ERR_DEVICE,
                       "a self-signed certificate for the key of workload %s: use that workload's own certificate",
                       owner.id);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int find_device(struct visit *v)
{
    int rc = devices_by_key(v->inventory, v->peer.key_hash, &v->enrolled, &v->err);
    v->device = rc == 0 ? &v->enrolled : NULL;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* A revoked device is refused also where the policy asks for no device at all. */
static int check_device_revoked(struct visit *v)
{
    TRY(find_device(v));
    if (v->device != NULL && status_revokes(v->status, REVOKED_DEVICE, bytes_str(v->device->id))) {
        device_recall_name(&v->enrolled);
        return err_set(&v->err, ERR_REVOKED, "workload %s is revoked by the status document", v->device->id);
    }
    if (v->device == NULL && v->peer.needs_inventory)
        return err_set(&v->err, ERR_DEVICE, PEER_NOT_ENROLLED);
    return 0;
}

/* A certificate that the handshake has verified must stay valid if the policy's factors rely on it. */
static bool is_key_enough(const struct visit *v)
{
    return peer_is_admitted_by_key(v->node->shelf, v->peer.key_hash) &&
           (v->peer.is_only_listed || !enrolled_keys_policy_reads_certificate(v->policy));
}

/* Checks that nothing has expired, been revoked or been halted, according to the documents that v holds. */
static int check_in_force(struct visit *v)
{
    const bool needs_certificate = !is_key_enough(v);
    if (needs_certificate && v->peer.not_after_ms <= v->now_ms)
        return err_set(&v->err, ERR_TLS, "the workload's certificate has expired");
    TRY(rules_policy_in_force(v->status, v->policy, &v->err));
    if (v->policy->expires_ms <= v->now_ms)
        return err_set(&v->err, ERR_EXPIRED, "policy %s has expired: %s", v->policy->name,
                       expiry_advice(v->policy).text);

    if (!mutant("HALTS"))
        TRY(check_halts(v));

    if (v->peer.is_guest)
        return check_guest(v);
    if (needs_certificate && !mutant("DEVICE_ISSUER"))
        TRY(check_device_ca(v));
    return check_device_revoked(v);
}

/* Replaces the documents that v holds by the newest ones, and finds the device in the newest inventory. */
static int renew(struct visit *v)
{
    const struct {
        enum document_type type;
        struct document **place;
    } held[] = {{DOCUMENT_ROOT, &v->root},
                {DOCUMENT_ROSTER, &v->roster},
                {DOCUMENT_INVENTORY, &v->inventory},
                {DOCUMENT_STATUS, &v->status}};

    for (size_t i = 0; i < COUNT_OF(held); i++) {
        struct document *newest = shelf_find(v->node->shelf, held[i].type, BYTES_NONE);
        if (newest == *held[i].place || newest == NULL)
            continue;
        document_unref(*held[i].place);
        *held[i].place = document_ref(newest);
        v->changed = true;
    }

    if (v->peer.is_guest)
        return 0;
    return find_device(v); /* a denial must have the device's current name */
}

static struct link_expiry_walk expiry_walk_of(const struct visit *v)
{
    return (struct link_expiry_walk){.policy = v->policy, .chain = v->chain, .status = v->status};
}

/* Checks that the approvals and time windows under which the earlier stages were passed are still valid. */
static int check_link_expiry(struct visit *v, struct err *err)
{
    const struct link_expiry_walk w = expiry_walk_of(v);
    const struct msg_begin *b = &v->begin->begin;
    return link_expiry_check(&w, b->links.at, b->links.count, v->now_ms, &v->links_end_ms, err);
}

uint64_t judge_link_end(const struct visit *v)
{
    const struct link_expiry_walk w = expiry_walk_of(v);
    return link_expiry_time(&w, v->begin->begin.stage, v->verdict, v->now_ms, visit_approvals_expiry_ms(v));
}

static bool holds_slot(const struct visit *v, const struct document *envelope, uint64_t stage, uint64_t slot,
                       struct bytes node)
{
    const struct envelope_member *m = holders_find(envelope, &v->chain->chain, stage, slot);
    return m != NULL && bytes_is(node, m->node);
}

/* A member that a repair has replaced must neither release its share nor count with a link. The chain may still list
 * it, and the record may arrive during the visit. */
static int check_holders(struct visit *v, const struct document *envelope)
{
    const struct msg_begin *b = &v->begin->begin;
    const struct document *newest = shelf_find_hash(v->node->shelf, DOCUMENT_ENVELOPE, envelope->hash);
    const struct document *e = newest != NULL ? newest : envelope;
    if (e->envelope.repairs.count == 0 || mutant("REPLACED_MEMBER"))
        return 0;

    if (!holds_slot(v, e, b->stage, b->slot, b->node))
        return err_set(&v->err, ERR_STAGE, "a repair has given this node's slot to another node");
    for (size_t i = 0; i < v->seen->count; i++) {
        const struct link_seen *link = &v->seen->at[i];
        if (!holds_slot(v, e, link->stage, link->slot, link->node))
            return err_set(&v->err, ERR_CHAIN, "a link comes from %.*s, which a repair has replaced",
                           PRINTF_BYTES(link->node));
    }
    return 0;
}

/* Documents may have changed since the Begin. So everything that can be revoked, halted or expire is checked against
 * the current ones before anything is granted, and again when the answer is sent. No worker job may be running. */
int judge_by_current_documents(struct visit *v)
{
    struct node *n = v->node;
    bool was_enrolled = v->device != NULL;

    TRY(node_now(n, &v->now_ms, &v->err));
    if (!mutant("FRESH"))
        TRY(shelf_fresh(n->shelf, v->now_ms, &v->err));

    TRY(renew(v));
    TRY(check_in_force(v));
    if (shelf_find_hash(n->shelf, DOCUMENT_POLICY, v->policy->hash) == NULL) /* the status may be older than the root */
        return err_set(&v->err, ERR_POLICY, "policy %s is not signed by the policy keys of the current root",
                       v->policy->name);

    if (was_enrolled && v->device == NULL)
        return err_set(&v->err, ERR_DEVICE, "the workload is no longer enrolled");
    if (v->chain->expires_ms <= v->now_ms)
        return err_set(&v->err, ERR_EXPIRED, "the chain's not_after has passed");

    for (size_t i = 0; i < v->secret_count; i++)
        TRY(visit_secret_blame(v, i, check_holders(v, v->envelopes[i])));
    return check_link_expiry(v, &v->err);
}

static const struct policy_template *template_of(const struct visit *v)
{
    return policy_template(&v->policy->policy, v->chain->chain.template);
}

static bool is_own_slot(const struct visit *v, uint64_t slot, const char *node)
{
    return slot == v->begin->begin.slot && str_equal(node, v->node->config->name);
}

/* The stage must exist in chain, policy and envelope, and both chain and envelope must give the slot to this node. */
static int find_member(struct visit *v, const struct document *envelope, const struct envelope_member **ret)
{
    const struct msg_begin *b = &v->begin->begin;
    const struct chain *c = &v->chain->chain;
    const struct envelope_sharing *e = envelope_sharing(&envelope->envelope, c->template);
    const struct policy_template *t = template_of(v);

    if (e == NULL || t == NULL)
        return err_set(&v->err, ERR_CHAIN, "the %s has no template '%s'", t == NULL ? "policy" : "envelope",
                       c->template);
    if (b->stage == 0 || b->stage > c->stage_count || b->stage > e->stage_count || b->stage > t->stage_count)
        return err_set(&v->err, ERR_STAGE, "there is no stage %llu", (unsigned long long)b->stage);

    const struct chain_stage *cs = &c->stages[b->stage - 1];
    bool listed = false;
    for (size_t i = 0; i < cs->count; i++)
        listed = listed || is_own_slot(v, cs->members[i].slot, cs->members[i].node);

    const struct envelope_stage *es = &e->stages[b->stage - 1];
    for (size_t i = 0; i < es->count; i++)
        if (is_own_slot(v, es->members[i].slot, es->members[i].node))
            *ret = &es->members[i];

    if (*ret == NULL && mutant("PLACE"))
        *ret = &es->members[0];
    else if (!listed || *ret == NULL)
        return err_set(&v->err, ERR_STAGE, "stage %llu slot %llu does not belong to this node",
                       (unsigned long long)b->stage, (unsigned long long)b->slot);
    return 0;
}

static int find_place(struct visit *v)
{
    for (size_t i = 0; i < v->secret_count; i++)
        TRY(visit_secret_blame(v, i, find_member(v, v->envelopes[i], &v->secrets[i].member)));
    TRY(visit_keys_choose(v));
    v->stage = &template_of(v)->stages[v->begin->begin.stage - 1];
    return 0;
}

/* E must be a valid point, and must not be a node's key, so that a workload cannot make this node derive with another
 * node. */
static int check_session_key(struct visit *v)
{
    const struct msg_begin *b = &v->begin->begin;
    if (b->session_key.len != EC_POINT_LEN || (ec_point_check(b->session_key) != 0 && !mutant("POINT")))
        return err_set(&v->err, ERR_SESSION_KEY, "E is not an uncompressed point on P-256");

    if (mutant("NETWORK_KEYS"))
        return 0;

    const struct roster *r = &v->roster->roster;
    for (size_t i = 0; i < r->count; i++) {
        const struct roster_node *o = &r->nodes[i];
        if (roster_keys_has_point(o, b->session_key.p))
            return err_set(&v->err, ERR_SESSION_KEY, "E is a key of node %s", o->name);
    }
    return 0;
}

static void derive_sid(const struct visit *v, uint8_t ret[HASH_LEN])
{
    const struct msg_begin *b = &v->begin->begin;
    struct sid_fields f = {.network = bytes_str(v->node->config->network)};
    ec_point_spki_hash(b->session_key.p, f.eid);
    memcpy(f.client_key_hash, v->peer.key_hash, HASH_LEN);
    memcpy(f.client_nonce, b->client_nonce.p, NONCE_LEN);
    memcpy(f.chain_hash, v->chain->hash, HASH_LEN);
    context_sid(&f, ret);
}

bool judge_walk_id(const struct visit *v, uint8_t ret[WALK_ID_LEN])
{
    const struct msg_begin *b = &v->begin->begin;
    if (v->chain == NULL || b->session_key.len != EC_POINT_LEN || b->client_nonce.len != NONCE_LEN)
        return false;

    uint8_t sid[HASH_LEN];
    derive_sid(v, sid);
    context_walk_id(sid, ret);
    return true;
}

static int make_sid(struct visit *v)
{
    const struct msg_begin *b = &v->begin->begin;
    if (b->client_nonce.len != NONCE_LEN)
        return err_set(&v->err, ERR_FORMAT, "the client nonce has %zu bytes, not %d", b->client_nonce.len, NONCE_LEN);

    ec_point_spki_hash(b->session_key.p, v->eid);
    derive_sid(v, v->sid);
    for (size_t i = 0; i < v->secret_count; i++)
        context_secret_walk_id(v->sid, i, v->secrets[i].walk_id);
    grant_key(v->sid, b->stage, b->slot, v->grant_key);
    v->has_sid = true;
    return 0;
}

/* ---- chain and links */

/* A report has the links of all stages, and any other Begin those of the stages before its own. */
static size_t linked_stage_count(const struct visit *v)
{
    const struct msg_begin *b = &v->begin->begin;
    return b->opened_with.len > 0 ? v->chain->chain.stage_count : b->stage - 1;
}

struct stage_views { /* links_expect's arrays, sized by the chain */
    struct link_stage stage[STAGE_MAX];
    struct link_member member[STAGE_MAX * SLOT_MAX];
    struct mirrors *mirrors; /* one for each member, where a stage before is to be confirmed; else NULL */
};

static void views_free(struct stage_views *s)
{
    if (s != NULL)
        free(s->mirrors);
    free(s);
}

static struct stage_views *views_new(const struct visit *v)
{
    const struct chain *c = &v->chain->chain;
    struct stage_views *s = calloc(1, sizeof(*s));
    if (s == NULL)
        return NULL;

    bool confirmed = false;
    size_t count = 0;
    for (size_t i = 0; i < linked_stage_count(v); i++) {
        confirmed = confirmed || template_of(v)->stages[i].audit != AUDIT_LOCAL;
        count += c->stages[i].count;
    }

    if (!confirmed)
        return s;

    s->mirrors = calloc(count, sizeof(*s->mirrors));
    if (s->mirrors == NULL) {
        views_free(s);
        return NULL;
    }
    return s;
}

/* Lists the mirrors that may confirm this member's log, according to the current roster. */
static const struct mirrors *expect_mirrors(const struct visit *v, struct stage_views *s, size_t member)
{
    struct mirrors *m = &s->mirrors[member];
    m->count = roster_mirrors(v->roster, s->member[member].node, m->key);
    return m;
}

/* A member that is revoked or has left the roster gets no log key, so its links are refused. */
static struct link_member expect_member(const struct visit *v, unsigned slot, struct bytes node)
{
    const struct roster_node *o = roster_find(v->roster, node);
    bool revoked = !mutant("REVOKED_NODE") && status_revokes(v->status, REVOKED_NODE, node);
    return (struct link_member){.slot = slot, .node = node, .log = o != NULL && !revoked ? &o->log : NULL};
}

static void expect_links(struct visit *v, struct stage_views *s, struct links_expect *x)
{
    const struct chain *c = &v->chain->chain;
    size_t used = 0;
    for (size_t i = 0; i < linked_stage_count(v); i++) {
        enum audit_level audit = template_of(v)->stages[i].audit;
        s->stage[i] = (struct link_stage){.need = c->stages[i].need, .members = &s->member[used], .audit = audit};
        for (size_t j = 0; j < c->stages[i].count && used < STAGE_MAX * SLOT_MAX; j++, used++) {
            s->member[used] = expect_member(v, c->stages[i].members[j].slot, bytes_str(c->stages[i].members[j].node));
            if (audit != AUDIT_LOCAL)
                s->member[used].mirrors = expect_mirrors(v, s, used);
            s->stage[i].count++;
        }
    }

    *x = (struct links_expect){.network = bytes_str(v->node->config->network),
                               .generation = v->envelopes[0]->envelope.generation,
                               .now_ms = v->now_ms,
                               .skew_ms = CLOCK_SKEW_MS,
                               .stages = s->stage,
                               .stage_count = linked_stage_count(v),
                               .roster_version = v->roster->version};

    memcpy(x->sid, v->sid, HASH_LEN);
    memcpy(x->eid, v->eid, HASH_LEN);
    memcpy(x->chain_hash, v->chain->hash, HASH_LEN);
    memcpy(x->policy_hash, v->policy->hash, HASH_LEN);
    memcpy(x->envelope_hash, v->envelopes[0]->hash, HASH_LEN);
}

static struct chain_world world_of(const struct visit *v)
{
    return (struct chain_world){
        .policy = v->policy, .envelope = v->envelopes[0], .roster = v->roster, .status = v->status};
}

/* Checks the set of members that have served this walk so far, together with this node. */
static int check_member_set(struct visit *v)
{
    struct chain_world w = world_of(v);
    struct chain_position seats[LINK_COUNT_MAX + 1] = {{v->begin->begin.stage, v->begin->begin.slot}};
    for (size_t i = 0; i < v->seen->count; i++)
        seats[i + 1] = (struct chain_position){v->seen->at[i].stage, v->seen->at[i].slot};
    return chain_check_member_set(&w, v->chain, seats, v->seen->count + 1, &v->err);
}

int judge_chain(struct visit *v)
{
    if (mutant("CHAIN"))
        return 0;

    struct chain_world w = world_of(v);
    return chain_check_at_node(&w, v->envelopes, v->chain, v->now_ms, &v->at_fault, &v->err);
}

/* ERR_LINK makes a workload suspect the earlier members, so a link that has merely expired is reported as such. */
static int report_expired_links(struct visit *v)
{
    struct err why = {.code = 0};
    int rc = check_link_expiry(v, &why);
    if (rc == ERR_APPROVALS || rc == ERR_TIME)
        v->err = why;
    return v->err.code;
}

static int judge_links(struct visit *v)
{
    struct stage_views *views = views_new(v);
    if (views == NULL)
        return err_nomem(&v->err);

    struct links_expect x;
    expect_links(v, views, &x);
    int rc = links_check(&x, v->begin->begin.links.at, v->begin->begin.links.count, v->seen, &v->err);
    if (rc != 0 && v->err.code == 0)
        (void)err_set(&v->err, ERR_LINK, "the links are not valid");
    views_free(views);

    if (rc == ERR_LINK)
        return report_expired_links(v);
    return rc;
}

int judge_walk(struct visit *v)
{
    TRY(judge_chain(v));
    TRY(judge_links(v));
    return check_member_set(v);
}

void judge_newer(const struct visit *v, struct wants *ret)
{
    if (v->seen->roster_version > v->roster->version)
        want(ret, DOCUMENT_ROSTER, BYTES_NONE, BYTES_NONE);
    if (v->seen->status_version > v->status->version && !mutant("NEWER_LINKED"))
        want(ret, DOCUMENT_STATUS, BYTES_NONE, BYTES_NONE);
}

/* ---- Begin, and Attest */

int judge_begin(struct visit *v)
{
    const struct msg_begin *b = &v->begin->begin;
    struct node *n = v->node;

    TRY(node_now(n, &v->now_ms, &v->err));
    if (!bytes_is(b->network, n->config->network) && !mutant("NETWORK_NAME"))
        return err_set(&v->err, ERR_CONFIG, "the request is for another network");
    if (!bytes_is(b->node, n->config->name) && !mutant("NODE_NAME"))
        return err_set(&v->err, ERR_IDENTITY, "the request is for another node");
    return 0;
}

int judge_parse(struct visit *v)
{
    const struct bytes text = v->begin->begin.chain;
    const enum document_type type = document_type_of(text);
    if (type != DOCUMENT_CHAIN && !mutant("CHAIN_TYPE_FIRST"))
        return err_set(&v->err, type == DOCUMENT_NONE ? ERR_FORMAT : ERR_CHAIN,
                       "chain: line 1: the first line must be \"enfilade: chain/v1\"");
    if (yaml_has_more_values(text, CHAIN_VALUES_MAX) && !mutant("CHAIN_TYPE_FIRST"))
        return err_set(&v->err, ERR_FORMAT, "chain: it has more values than any chain can have");
    return document_parse(text, "chain", &v->chain, &v->err);
}

/* A revoked device gets no newer policy or envelope, so its own may be stale. It is told of the revocation, which is
 * the real cause. Only a newer status is asked for first, because that may lift the revocation. */
static int check_revoked_first(struct visit *v, const struct wants *w)
{
    const struct shelf *shelf = v->node->shelf;
    for (size_t i = 0; i < w->count; i++)
        if (document_type_from(w->at[i].type) == DOCUMENT_STATUS)
            return 0;

    struct err why = {.code = 0};
    if (v->peer.is_guest || peer_check_revoked(shelf, &v->peer, &why) != ERR_REVOKED)
        return 0; /* a device that is not enrolled here may bring a newer inventory */

    v->err = why;
    if (devices_by_key(shelf_last_inventory(shelf), v->peer.key_hash, &v->enrolled, NULL) == 0) {
        device_recall_name(&v->enrolled);
        v->device = &v->enrolled; /* for the denial's record */
    }
    return ERR_REVOKED;
}

/* Without ML-KEM in the key exchange, a quantum computer could later recover the share from a recorded connection. */
static int check_key_exchange(struct visit *v)
{
    if (v->peer.is_hybrid || !post_quantum_applies(&v->policy->policy, &v->envelopes[0]->envelope))
        return 0;

    struct err why = {.text = "the workload did not offer it"};
    (void)!mlkem_require(&why); /* replaces the reason if it is this node that lacks ML-KEM */
    return err_set(&v->err, ERR_TLS, "this secret needs the key exchange X25519MLKEM768: %s", why.text);
}

int judge_documents(struct visit *v, struct wants *w)
{
    struct node *n = v->node;
    if (v->chain->type != DOCUMENT_CHAIN || !str_equal(v->chain->network, n->config->network))
        return err_set(&v->err, ERR_CHAIN, "the chain is not a chain of this network");

    int rc = take_documents(v, w);
    TRY(check_revoked_first(v, w));
    if (rc != 0 || w->count > 0)
        return rc;

    TRY(check_in_force(v));
    TRY(check_key_exchange(v));
    TRY(find_place(v));
    TRY(check_session_key(v));
    TRY(make_sid(v));
    return visit_keys_check_token_key(v);
}

bool judge_asks_mirrors(const struct visit *v)
{
    return v->stage->audit != AUDIT_LOCAL && !mutant("QUORUM");
}

int judge_attest(struct visit *v)
{
    struct node *n = v->node;
    v->verdict = calloc(1, sizeof(*v->verdict));
    if (v->verdict == NULL)
        return err_nomem(&v->err);
    v->verdict->code = ERR_POLICY;

    /* Evidence must be fresh, so that it shows the workload's present state. */
    if (clock_monotonic_ms(&n->clock) - v->challenged_ms > NONCE_TTL_MS)
        return err_set(&v->err, ERR_NONCE, "the challenge has expired");

    TRY(judge_by_current_documents(v));

    /* Refuse now if the mirrors cannot confirm an entry, before any work or quota is spent. */
    if (judge_asks_mirrors(v))
        return mesh_may_confirm(v->visits->mesh, v->stage->audit, &v->err);
    return 0;
}
