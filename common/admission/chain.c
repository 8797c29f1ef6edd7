/* chain: checks a chain against the signed documents, rule by rule. */
#include "common/admission/chain.h"
#include "common/admission/batch.h"
#include "common/admission/holders.h"
#include "common/admission/measurement_pin.h"
#include "common/admission/post_quantum.h"
#include "common/admission/rules.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/documents/expiry_advice.h"
#include "common/documents/policy_owners.h"
#include "common/documents/repair.h"
#include "common/documents/revoked.h"
#include <assert.h>
#include <string.h>

/* The inputs of the rules. A stage has the same index in the template, the sharing and the chain. */
struct judged {
    const struct chain_world *w;
    const struct document *document;
    const struct policy *policy;
    const struct envelope *envelope;
    const struct policy_template *template; /* of the policy; NULL: it has none of the chain's name */
    const struct envelope_sharing *sharing; /* of the envelope, likewise */
    const struct status *status;
    const struct chain *chain;
    size_t position; /* of the envelope in the chain */
    uint64_t now_ms;
    bool refuses_replaced; /* members of the owner's envelope that no longer hold their slot */
    struct err *err;
};

/* ---- the documents belong together and are current */

static int check_network(const struct judged *j)
{
    const struct document *all[] = {j->w->policy, j->w->envelope, j->w->roster, j->w->status};
    for (size_t i = 0; i < COUNT_OF(all); i++)
        if (!str_equal(all[i]->network, j->document->network))
            return err_set(j->err, ERR_CHAIN, "the chain belongs to network %s, the %s to %s", j->document->network,
                           document_type_name(all[i]->type), all[i]->network);
    return 0;
}

static int check_expiry(const struct judged *j)
{
    const struct document *all[] = {j->w->policy, j->w->envelope, j->w->roster, j->w->status};
    for (size_t i = 0; i < COUNT_OF(all); i++)
        if (all[i]->expires_ms <= j->now_ms)
            return err_set(j->err, ERR_EXPIRED, "the %s %s has expired; %s", document_type_name(all[i]->type),
                           all[i]->name, expiry_advice(all[i]).text);

    if (j->document->expires_ms <= j->now_ms)
        return err_set(j->err, ERR_EXPIRED, "the chain's not_after has passed; generate a new chain");

    /* Links expire with their chain at the latest, so this limit keeps a passed stage from counting indefinitely. */
    if (j->document->expires_ms - j->now_ms > j->policy->chain_lifetime_ms)
        return err_set(j->err, ERR_CHAIN, "not_after is further in the future than the policy's chain_lifetime_s, %llu",
                       (unsigned long long)j->policy->chain_lifetime_ms / 1000);
    return 0;
}

static int check_names(const struct judged *j)
{
    if (!hash_equal(j->chain->policy_hash, j->w->policy->hash))
        return err_set(j->err, ERR_CHAIN, "the chain names another policy");
    if (!hash_equal(chain_envelope_hash(j->chain, j->position), j->w->envelope->hash))
        return err_set(j->err, ERR_CHAIN, "the chain names another envelope");
    return 0;
}

static int check_policy_in_force(const struct judged *j)
{
    return rules_policy_in_force(j->w->status, j->w->policy, j->err);
}

/* The envelope's owner must be an owner in the policy, and must have agreed to this version by sealing for it or by
 * signing it. Otherwise the policy's signers alone could weaken the rules for a secret. */
static int check_policy_opens(const struct judged *j)
{
    const struct policy *p = j->policy;
    const struct envelope *e = j->envelope;
    if (!str_equal(e->policy_name, p->name))
        return err_set(j->err, ERR_POLICY, "the envelope is for policy %s, not %s", e->policy_name, p->name);

    if (policy_owners_find(j->w->policy, e->owner) == NULL)
        return err_set(j->err, ERR_POLICY, "the envelope's owner is not an owner in policy %s", p->name);
    if (policy_owners_agree(j->w->policy, j->w->envelope))
        return 0;

    if (j->w->envelope->signed_by.role == TEAM_WRITER)
        return err_set(j->err, ERR_POLICY,
                       "a writer has signed the envelope, and no holder has signed this version of policy %s", p->name);
    return err_set(
        j->err, ERR_POLICY,
        "the envelope names another version of policy %s and its owner did not sign this one; have the owner "
        "sign it, or seal again",
        p->name);
}

static int check_operation(const struct judged *j)
{
    const char *operation = j->chain->operation;
    if (!str_equal(operation, j->envelope->operation))
        return err_set(j->err, ERR_CHAIN, "the envelope is for operation %s, not %s", j->envelope->operation,
                       operation);

    if (name_list_has(j->policy->operations, j->policy->operation_count, operation))
        return 0;
    return err_set(j->err, ERR_CHAIN, "policy %s does not list operation %s", j->policy->name, operation);
}

static int check_template(const struct judged *j)
{
    const struct chain *c = j->chain;
    if (j->template == NULL && c->template[0] == '\0')
        return err_set(j->err, ERR_CHAIN, "policy %s has templates, and the chain names none", j->policy->name);
    if (j->template == NULL)
        return err_set(j->err, ERR_CHAIN, "policy %s has no template %s", j->policy->name, c->template);
    if (j->sharing == NULL)
        return err_set(j->err, ERR_POLICY, "the envelope was not sealed for %s%s",
                       c->template[0] != '\0' ? "template " : "a policy without templates", c->template);

    const struct policy_class *class = policy_class(j->policy, c->class);
    if (class == NULL && c->class[0] != '\0')
        return err_set(j->err, ERR_CHAIN, "policy %s has no class %s", j->policy->name, c->class);
    if (class != NULL && (class->templates & 1u << (j->template - j->policy->templates)) == 0)
        return err_set(j->err, ERR_CHAIN, "class %s may not use template %s", c->class, c->template);
    return 0;
}

/* ---- nothing is revoked, withdrawn or halted */

static int check_withdrawn(const struct judged *j)
{
    uint64_t least = 0;
    TRY(revoked_least_generation(j->w->status, j->envelope->owner, j->envelope->id, &least, j->err));
    if (j->envelope->generation < least)
        return err_set(j->err, ERR_REVOKED, "version %llu of the secret is withdrawn; the oldest valid version is %llu",
                       (unsigned long long)j->envelope->generation, (unsigned long long)least);
    return 0;
}

static int check_revoked(const struct judged *j)
{
    if (status_revokes(j->w->status, REVOKED_CHAIN, BYTES_OF(j->document->hash)))
        return err_set(j->err, ERR_REVOKED, "the chain is revoked");
    TRY(check_withdrawn(j));
    TRY(rules_not_halted(j->w->status, j->policy->name, j->err));

    for (size_t s = 0; s < j->chain->stage_count; s++)
        for (size_t m = 0; m < j->chain->stages[s].count; m++)
            TRY(rules_in_service(j->w->status, j->chain->stages[s].name, j->chain->stages[s].members[m].node, j->err));
    return 0;
}

/* ---- one member */

static int find_member(const struct judged *j, size_t s, const struct chain_member *m,
                       const struct envelope_member **ret)
{
    const char *stage = j->chain->stages[s].name;
    const struct envelope_member *holder = holders_find(j->w->envelope, j->chain, s + 1, m->slot);
    const struct envelope_member *first = holders_find(repair_original(j->w->envelope), j->chain, s + 1, m->slot);

    /* The chain may name the slot's present holder, or the member for which the owner sealed it. */
    bool is_holder = holder != NULL && str_equal(holder->node, m->node);
    *ret = is_holder ? holder : first;
    if (holder == NULL || *ret == NULL || !str_equal((*ret)->node, m->node))
        return err_set(j->err, ERR_CHAIN, "stage %s: node %s with slot %u is not a member in the envelope", stage,
                       m->node, m->slot);
    if (*ret != holder && j->refuses_replaced)
        return err_set(j->err, ERR_CHAIN, "stage %s: a repair has replaced node %s by %s; generate a new chain", stage,
                       m->node, holder->node);
    return 0;
}

/* ---- one stage */

static int check_need(const struct policy_stage *p, const struct envelope_stage *e, const struct chain_stage *c,
                      struct err *err)
{
    if (c->need != e->need)
        return err_set(err, ERR_CHAIN, "stage %s: need is %u, the envelope's is %u", p->name, c->need, e->need);

    /* The owner alone writes the envelope, and must not be able to require fewer members than the policy does. */
    if (c->need < p->need && !mutant("POLICY_NEED"))
        return err_set(err, ERR_CHAIN, "stage %s: need is %u, the policy requires at least %u", p->name, c->need,
                       p->need);

    if (c->count < c->need)
        return err_set(err, ERR_CHAIN, "stage %s: lists %zu members and needs %u", p->name, c->count, c->need);
    if (c->count > SLOT_MAX)
        return err_set(err, ERR_CHAIN, "stage %s: lists more than %d members", p->name, SLOT_MAX);
    return 0;
}

static int check_stage(const struct judged *j, size_t s, struct member_pool_stage *ret)
{
    const struct policy_stage *p = &j->template->stages[s];
    const struct envelope_stage *e = &j->sharing->stages[s];
    const struct chain_stage *c = &j->chain->stages[s];
    if (!str_equal(p->name, c->name) || !str_equal(e->name, c->name))
        return err_set(j->err, ERR_CHAIN, "stage %zu is %s in the chain, %s in the envelope, %s in the policy", s + 1,
                       c->name, e->name, p->name);
    TRY(check_need(p, e, c, j->err));

    for (size_t m = 0; m < c->count; m++) {
        const struct envelope_member *sealed = NULL;
        TRY(find_member(j, s, &c->members[m], &sealed));
        TRY(rules_node(p, sealed, j->w->roster, &ret->node[m], j->err));
        ret->slot[m] = c->members[m].slot;
    }

    ret->need = c->need;
    ret->count = (unsigned)c->count;
    return 0;
}

static int fill_pool(const struct judged *j, struct member_pool *ret)
{
    size_t count = j->chain->stage_count;
    TRY(check_template(j));
    if (count != j->template->stage_count || count != j->sharing->stage_count || count > STAGE_MAX)
        return err_set(j->err, ERR_CHAIN, "the chain has %zu stages, the envelope %zu, the policy %zu", count,
                       j->sharing->stage_count, j->template->stage_count);

    *ret = (struct member_pool){.template = j->template, .stage_count = count};
    for (size_t s = 0; s < count; s++)
        TRY(check_stage(j, s, &ret->stages[s]));
    return 0;
}

static int check_stages(const struct judged *j)
{
    struct member_pool pool;
    TRY(fill_pool(j, &pool));
    return member_pool_check(&pool, j->chain->lineup, j->err);
}

/* ---- keys and pins */

static int check_input(const struct judged *j)
{
    enum key_use has = j->envelope->key.use, asked = j->chain->input.use;
    if (asked != KEY_USE_NONE && asked != has)
        return err_set(j->err, ERR_CHAIN, "the envelope has no key to %s with", context_use_name(asked));

    const enum key_type type = j->envelope->key.type;
    if (asked == KEY_USE_SIGN && !sign_scheme_fits(j->chain->input.scheme, type))
        return err_set(j->err, ERR_CHAIN, "the chain's scheme does not fit a key of type %s", key_type_name(type));
    return 0;
}

static int check_pins(const struct judged *j)
{
    return measurement_pin_check_template(j->sharing, j->policy, j->template, j->err);
}

static int check_sealing(const struct judged *j)
{
    return post_quantum_check_envelope(j->w->policy, j->envelope, j->err);
}

static struct judged gather(const struct chain_world *w, const struct document *chain, uint64_t now_ms, struct err *err)
{
    assert(w->policy->type == DOCUMENT_POLICY && w->envelope->type == DOCUMENT_ENVELOPE);
    assert(w->roster->type == DOCUMENT_ROSTER && w->status->type == DOCUMENT_STATUS && chain->type == DOCUMENT_CHAIN);
    return (struct judged){
        .w = w,
        .document = chain,
        .policy = &w->policy->policy,
        .envelope = &w->envelope->envelope,
        .template = policy_template(&w->policy->policy, chain->chain.template),
        .sharing = envelope_sharing(&w->envelope->envelope, chain->chain.template),
        .status = &w->status->status,
        .chain = &chain->chain,
        .now_ms = now_ms,
        .err = err,
    };
}

static int check_all(const struct judged *j)
{
    static int (*const rules[])(const struct judged *j) = {
        check_network, check_names,   check_policy_in_force, check_policy_opens, check_operation, check_expiry,
        check_stages,  check_revoked, check_input,           check_pins,         check_sealing,
    };

    for (size_t i = 0; i < COUNT_OF(rules); i++)
        TRY(rules[i](j));
    return 0;
}

int chain_check(const struct chain_world *w, const struct document *chain, uint64_t now_ms, struct err *err)
{
    struct judged j = gather(w, chain, now_ms, err);
    j.refuses_replaced = true;

    if (chain->chain.other_count > 0)
        return err_set(err, ERR_CHAIN, "the chain lists several envelopes, which only a workload's own chain may do");
    return check_all(&j);
}

static int check_position(const struct judged *all, struct document *const *envelopes, size_t position, struct err *err)
{
    struct chain_world w = *all->w;
    w.envelope = envelopes[position];
    struct judged j = gather(&w, all->document, all->now_ms, err);
    j.refuses_replaced = all->refuses_replaced;
    j.position = position;

    TRY(check_all(&j));
    if (j.chain->other_count == 0 || mutant("BATCH_RULES"))
        return 0;

    TRY(batch_check_template(j.template, err));
    return batch_check_envelope(w.envelope, envelopes, position, err);
}

static bool does_any_but_first_pass(const struct judged *all, struct document *const *envelopes, size_t count)
{
    for (size_t i = 1; i < count; i++)
        if (check_position(all, envelopes, i, NULL) == 0)
            return true;
    return false;
}

static int check_each(const struct judged *all, struct document *const *envelopes, size_t *ret_secret)
{
    const size_t count = mutant("BATCH_EACH") ? 1 : chain_envelope_count(&all->document->chain);
    for (size_t i = 0; i < count; i++) {
        int rc = check_position(all, envelopes, i, all->err);
        if (rc == 0)
            continue;

        /* A cause that all envelopes share, such as a halt, is not the fault of the first. */
        bool has_one_passed = i > 0 || does_any_but_first_pass(all, envelopes, count);
        *ret_secret = has_one_passed ? i + 1 : 0;
        return rc;
    }
    return 0;
}

int chain_check_all(const struct chain_world *w, struct document *const *envelopes, const struct document *chain,
                    uint64_t now_ms, size_t *ret_secret, struct err *err)
{
    const struct judged all = {.w = w, .document = chain, .now_ms = now_ms, .refuses_replaced = true, .err = err};
    return check_each(&all, envelopes, ret_secret);
}

int chain_check_at_node(const struct chain_world *w, struct document *const *envelopes, const struct document *chain,
                        uint64_t now_ms, size_t *ret_secret, struct err *err)
{
    const struct judged all = {.w = w, .document = chain, .now_ms = now_ms, .err = err};
    return check_each(&all, envelopes, ret_secret);
}

int chain_member_pool(const struct chain_world *w, const struct document *chain, struct member_pool *ret,
                      struct err *err)
{
    const struct judged j = gather(w, chain, 0, err);
    return fill_pool(&j, ret);
}

int chain_check_member_set(const struct chain_world *w, const struct document *chain,
                           const struct chain_position *seats, size_t count, struct err *err)
{
    /* With LINEUP_ANY, chain_check has already shown that every choice of members is valid. */
    if (chain->chain.lineup == LINEUP_ANY || mutant("LINEUP"))
        return 0;

    struct member_pool pool;
    TRY(chain_member_pool(w, chain, &pool, err));

    struct member_set taken = {{0}};
    for (const struct chain_position *seat = seats; seat < seats + count; seat++) {
        const struct member_pool_stage *s = seat->stage - 1 < pool.stage_count ? &pool.stages[seat->stage - 1] : NULL;
        unsigned m = 0;
        while (s != NULL && m < s->count && s->slot[m] != seat->slot)
            m++;
        if (s == NULL || m == s->count)
            return err_set(err, ERR_CHAIN, "the chain lists no slot %llu in stage %llu", (unsigned long long)seat->slot,
                           (unsigned long long)seat->stage);
        taken.members[seat->stage - 1] |= (uint16_t)(1u << m);
    }

    return member_set_check(&pool, &taken, err);
}
