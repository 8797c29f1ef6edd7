/* closures: asks whether anybody can pass each stage with this node's collateral, and then looks for a real reader. */
#include "node/documents/closures.h"
#include "common/admission/readers.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/documents/shelf_revision.h"
#include "common/evidence/issuer_keys.h"
#include "common/evidence/issuer_signers.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include <stdlib.h>
#include <string.h>

#define CAUSE_MAX 320u

struct closures {
    uint8_t inputs[HASH_LEN];
    uint64_t from_ms, until_ms; /* no item of collateral that was counted expires in between */
    uint64_t revision;          /* of the shelf, when `policies` was computed */
    uint8_t policies[HASH_LEN];
    size_t count;
    struct msg_closure at[CLOSURES_MAX];
    struct closure_texts {
        name_text policy, template;
        char cause[CAUSE_MAX];
    } texts[CLOSURES_MAX];

    /* The key of a workload that each policy admitted last time. It is tried first, which usually saves the search. */
    uint8_t admitted_keys[SHELF_POLICIES_MAX][HASH_LEN];
};

struct evaluation {
    const struct node *node;
    struct closures *result;
    const struct document *root, *status, *policy;
    const struct policy_template *template;
    uint8_t *admitted_key; /* one of admitted_keys */

    /* The template's factors for which this node lacks collateral. */
    const struct factor *lacking[STAGE_MAX * FACTOR_LEAVES_MAX];
    size_t lacking_count;
};

/* ---- collateral, which only the node knows. Each check returns 0 or the cause. */

/* Also lowers until_ms, so that the result is computed again when this item expires. */
static bool use_if_valid(const struct evaluation *e, const struct collateral_item *item)
{
    struct closures *c = e->result;
    if (item == NULL || item->size == 0 || item->label.expires_ms <= c->from_ms)
        return false;

    c->until_ms = min_u64(c->until_ms, item->label.expires_ms);
    return true;
}

static bool is_key_revoked(const struct evaluation *e, const struct note_key *key)
{
    return status_revokes(e->status, REVOKED_APPROVER, BYTES_OF(key->public));
}

static int check_issuer_keys(const struct evaluation *e, const struct issuer_signers *s, struct err *err)
{
    unsigned count = 0;
    for (size_t i = 0; i < s->count; i++) {
        name_text name;
        issuer_keys_item_name(s->name, &s->signers[i], name);
        const struct collateral_item *item = collateral_set_find(e->node->stock, bytes_str(name));
        const bool is_valid = use_if_valid(e, item);
        count += is_valid && !is_key_revoked(e, &s->signers[i]);
    }

    if (count >= s->threshold)
        return 0;
    return err_set(err, ERR_EVIDENCE,
                   "the issuer keys %s are missing, expired or revoked (valid sets: %u, needed: %u); their signers "
                   "must run `enfilade issuer publish --name %s --issuer URL --jwks FILE`",
                   s->name, count, s->threshold, s->name);
}

static int check_collateral(const struct evaluation *e, const struct factor *leaf, struct err *err)
{
    const bool accepts_expired = reference_allows(leaf->terms, &caveat_stale_collateral);
    for (size_t i = 0; i < collateral_set_count(e->node->stock); i++) {
        const struct collateral_item *item = collateral_set_at(e->node->stock, i);
        if (!evidence_uses_item(leaf, item->label.name))
            continue;
        if (accepts_expired)
            return 0;
        if (use_if_valid(e, item))
            return 0;
    }

    return err_set(err, ERR_EVIDENCE,
                   "the collateral for %s evidence is missing or expired; read `journalctl -u enfilade-collateral`, or "
                   "run `enfilade collateral import`",
                   evidence_asked(leaf));
}

static int check_factor(const struct evaluation *e, const struct factor *leaf, struct err *err)
{
    if (!evidence_needs_collateral(leaf))
        return 0;

    const struct reference *want = leaf->terms;
    return want->issuer != NULL ? check_issuer_keys(e, want->issuer, err) : check_collateral(e, leaf, err);
}

static bool has_collateral(const struct factor *leaf, const void *evaluation)
{
    const struct evaluation *e = evaluation;
    for (size_t i = 0; i < e->lacking_count; i++)
        if (e->lacking[i] == leaf)
            return false;
    return true;
}

/* ---- templates */

static void add_closure(const struct evaluation *e, uint64_t stage, const char *cause, bool awaits_enrolment)
{
    struct closures *c = e->result;
    if (c->count == CLOSURES_MAX)
        return;

    struct closure_texts *t = &c->texts[c->count];
    memcpy(t->policy, e->policy->name, sizeof(t->policy));
    memcpy(t->template, e->template->name, sizeof(t->template));
    WORDS_COPY(t->cause, cause);
    c->at[c->count++] = (struct msg_closure){bytes_str(t->policy), bytes_str(t->template), stage, bytes_str(t->cause),
                                             awaits_enrolment};
}

static bool evaluate_stage(struct evaluation *e, const struct admission_question *q, size_t index)
{
    const struct policy_stage *stage = &e->template->stages[index];
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    struct err lack = {}, why = {};
    for (size_t i = factors_leaves(&stage->factors, leaves); i-- > 0;) /* backwards, so that the first cause remains */
        if (check_factor(e, leaves[i], &lack) != 0)
            e->lacking[e->lacking_count++] = leaves[i];

    const bool is_open = admission_of_stage(q, stage, REQUESTER_ANYBODY, &why) != ADMITTED_NO;
    if (!is_open)
        add_closure(e, index + 1, why.code != 0 ? why.text : lack.text, false);
    return is_open;
}

static void evaluate_template(struct evaluation *e, const struct document *inventory)
{
    const struct admission_question q = {.policy = &e->policy->policy,
                                         .template = e->template,
                                         .root = e->root,
                                         .status = e->status,
                                         .filter = has_collateral,
                                         .filter_arg = e};
    bool is_open = true;
    e->lacking_count = 0;
    for (size_t stage = 0; stage < e->template->stage_count; stage++)
        is_open &= evaluate_stage(e, &q, stage);
    if (!is_open)
        return;

    CLEANUP(readers_search_done) struct readers_search search = {.inventory = inventory};
    memcpy(search.last_key, e->admitted_key, HASH_LEN);
    struct err why = {};
    if (readers_check(&q, &search, &why) != 0)
        add_closure(e, 0, why.text, why.code == ERR_NOT_FOUND);
    memcpy(e->admitted_key, search.last_key, HASH_LEN);
}

/* ---- the cache */

static const struct document *policy_at(const struct node *n, const struct document *status, size_t index)
{
    const struct status_entry *entry = &status->status.documents[index];
    return entry->type == DOCUMENT_POLICY ? shelf_find_hash(n->shelf, DOCUMENT_POLICY, entry->hash) : NULL;
}

/* A policy may arrive after the status that names it, so the policies are inputs too. */
static void hash_policies(const struct evaluation *e, struct closures *c)
{
    c->revision = shelf_revision(e->node->shelf);
    memset(c->policies, 0, HASH_LEN);
    for (size_t k = 0; k < e->status->status.document_count; k++) {
        const struct document *policy = policy_at(e->node, e->status, k);
        if (policy == NULL)
            continue;
        for (size_t i = 0; i < HASH_LEN; i++)
            c->policies[i] ^= policy->hash[i];
    }
}

static void hash_inputs(const struct evaluation *e, const struct document *inventory, uint8_t ret[HASH_LEN])
{
    if (e->result->revision != shelf_revision(e->node->shelf))
        hash_policies(e, e->result);

    collateral_set_digest(e->node->stock, ret);
    for (size_t i = 0; i < HASH_LEN; i++)
        ret[i] ^= e->root->hash[i] ^ e->status->hash[i] ^ inventory->hash[i] ^ e->result->policies[i];
}

struct closure_list closures_current(const struct node *n)
{
    struct closures *c = n->closures;
    const struct document *inventory = shelf_inventory(n->shelf);
    struct evaluation e = {.node = n, .result = c, .root = shelf_root(n->shelf), .status = shelf_status(n->shelf)};
    if (c == NULL || inventory == NULL || e.root == NULL || e.status == NULL)
        return (struct closure_list){.count = 0};

    uint8_t inputs[HASH_LEN];
    const uint64_t now_ms = clock_now_ms(&n->clock);
    hash_inputs(&e, inventory, inputs);
    if (hash_equal(inputs, c->inputs) && c->from_ms <= now_ms && now_ms < c->until_ms)
        return (struct closure_list){c->at, c->count};

    memcpy(c->inputs, inputs, HASH_LEN);
    c->from_ms = now_ms;
    c->until_ms = UINT64_MAX;
    c->count = 0;

    for (size_t i = 0; i < e.status->status.document_count; i++) {
        e.policy = policy_at(n, e.status, i);
        e.admitted_key = c->admitted_keys[i % SHELF_POLICIES_MAX];
        for (size_t k = 0; e.policy != NULL && k < e.policy->policy.template_count; k++) {
            e.template = &e.policy->policy.templates[k];
            evaluate_template(&e, inventory);
        }
    }
    return (struct closure_list){c->at, c->count};
}

int closures_open(struct node *n)
{
    n->closures = calloc(1, sizeof(*n->closures));
    return n->closures != NULL ? 0 : ERR_NOMEM;
}

void closures_close(struct node *n)
{
    free(n->closures);
    n->closures = NULL;
}
