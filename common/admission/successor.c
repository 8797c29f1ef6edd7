/* successor: applies the policy's rules to the node that is to take over a slot. */
#include "common/admission/successor.h"
#include "common/admission/holders.h"
#include "common/admission/rules.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/documents/expiry_advice.h"
#include "common/documents/former_nodes.h"
#include "common/documents/policy_owners.h"
#include "common/documents/repair.h"
#include "common/documents/roster_keys.h"
#include "common/documents/roster_successors.h"
#include <string.h>

/* Returns owner_count if the envelope's owner is not one of the policy's. */
static size_t find_owner(const struct chain_world *w)
{
    const struct policy *p = &w->policy->policy;
    size_t i = 0;
    while (i < p->owner_count && memcmp(p->owners[i].public, w->envelope->envelope.owner, ED25519_PUBLIC_LEN) != 0)
        i++;
    return i;
}

static int check_owner_allows(const struct chain_world *w, struct err *err)
{
    const struct policy *p = &w->policy->policy;
    size_t owner = find_owner(w);
    if (!str_equal(w->envelope->envelope.policy_name, p->name))
        return err_set(err, ERR_POLICY, "the envelope is for policy %s, not %s", w->envelope->envelope.policy_name,
                       p->name);

    if (!p->repair.is_allowed && !mutant("REPAIR_ALLOWED"))
        return err_set(err, ERR_POLICY, "policy %s does not say `repair: allowed`; add that, or have the owner reseal",
                       p->name);

    /* Without the owner's signature, the policy's signers alone could allow shares to be given to other nodes. */
    if (owner == p->owner_count)
        return err_set(err, ERR_POLICY, "the envelope's owner is not an owner in policy %s", p->name);
    if (!policy_owners_has_signed(w->policy, w->envelope->envelope.owner, w->envelope->envelope.secret_name))
        return err_set(err, ERR_POLICY, "owner %s has not signed this version of policy %s, which allows repair",
                       p->owners[owner].name, p->name);
    return 0;
}

int successor_check_envelope(const struct chain_world *w, uint64_t now_ms, struct err *err)
{
    const struct document *current[] = {w->policy, w->roster, w->status};
    TRY(check_owner_allows(w, err));

    for (size_t i = 0; i < COUNT_OF(current); i++)
        if (current[i]->expires_ms <= now_ms)
            return err_set(err, ERR_EXPIRED, "the %s has expired; %s", document_type_name(current[i]->type),
                           expiry_advice(current[i]).text);

    TRY(rules_policy_in_force(w->status, w->policy, err));
    return rules_not_halted(w->status, w->policy->name, err);
}

/* A request, with what it names looked up. */
struct candidate {
    const struct chain_world *w;
    const struct successor_request *request;
    const struct policy_template *template;
    const struct envelope_sharing *sharing;
    size_t stage; /* in the template, from 0 */
    const struct envelope_member *holder;
    const struct roster_node *node;
};

static int look_up(const struct successor_request *r, struct candidate *c, struct err *err)
{
    const struct envelope *e = &c->w->envelope->envelope;
    if (r->stage >= e->stage_count)
        return err_set(err, ERR_CHAIN, "the envelope has only %zu stages", e->stage_count);
    const struct envelope_stage *stage = &e->stages[r->stage];

    c->sharing = envelope_sharing(e, envelope_template_of(e, r->stage));
    c->template = policy_template(&c->w->policy->policy, c->sharing->template);
    c->stage = (size_t)(stage - c->sharing->stages);
    if (c->template == NULL || c->template->stage_count != c->sharing->stage_count ||
        !str_equal(c->template->stages[c->stage].name, stage->name))
        return err_set(err, ERR_POLICY, "stage %s: the policy no longer has these stages; the owner must reseal",
                       stage->name);

    c->holder = holders_in_slot(stage, r->slot);
    if (c->holder == NULL)
        return err_set(err, ERR_CHAIN, "stage %s has no slot %u", stage->name, r->slot);

    c->node = roster_find(c->w->roster, bytes_str(r->successor));
    if (c->node == NULL || (c->node->roles & NODE_HSM) == 0)
        return err_set(err, ERR_CHAIN, "stage %s: node %s is not in the roster with the role hsm", stage->name,
                       r->successor);
    return 0;
}

static int check_operator(const struct candidate *c, struct err *err)
{
    const struct policy_repair *repair = &c->w->policy->policy.repair;
    if (repair->operator_count == 0 || name_list_has(repair->operators, repair->operator_count, c->node->operator_))
        return 0;
    return err_set(err, ERR_CHAIN, "node %s has the operator %s, which repair_operators in policy %s does not list",
                   c->node->name, c->node->operator_, c->w->policy->name);
}

static const struct roster_node *other_member(const struct candidate *c, const struct envelope_member *m)
{
    if (m == c->holder || !repair_is_in_service(m, c->w->roster, c->w->status))
        return NULL;
    return roster_find(c->w->roster, bytes_str(m->node));
}

/* Checks the successor together with all members that remain. In a stage with a need of 1, two members never serve
 * the same walk, so they are not compared. */
static int check_diversity(const struct candidate *c, struct err *err)
{
    const struct roster_node *own[SLOT_MAX] = {c->node};
    size_t own_count = 1;
    for (size_t s = 0; s < c->sharing->stage_count; s++) {
        const struct envelope_stage *stage = &c->sharing->stages[s];
        for (size_t i = 0; i < stage->count; i++) {
            const struct roster_node *other = other_member(c, &stage->members[i]);
            if (other == NULL)
                continue;
            if (s != c->stage || stage->need > 1)
                TRY(rules_check_pair(c->template, c->stage, c->node, s, other, err));
            if (s == c->stage)
                own[own_count++] = other;
        }
    }

    return rules_diverse(&c->template->stages[c->stage], own, own_count, c->sharing->stages[c->stage].need, err);
}

/* An owner may seal for members of which only some combinations can serve together. A successor with the same traits
 * as the node that it replaces changes nothing about those. */
static bool has_holders_traits(const struct candidate *c)
{
    const struct roster_node *holder = roster_find(c->w->roster, bytes_str(c->holder->node));
    if (holder == NULL)
        return false;

    for (enum trait t = 0; t < TRAIT_COUNT; t++)
        if (!str_equal(rules_trait(holder, t), rules_trait(c->node, t)))
            return false;
    return true;
}

/* ---- former holders: a token keeps its share after a repair */

static size_t first_stage_of(const struct candidate *c)
{
    return c->request->stage - c->stage;
}

/* Copies the region, operator and vendor of a node that may have left the roster. */
static bool find_traits(const struct candidate *c, const char *name, struct roster_node *ret)
{
    const struct roster_node *listed = former_nodes_find_hsm(&c->w->roster->roster, name);
    const struct past_node *past = listed == NULL ? past_nodes_find(c->request->past, name) : NULL;
    if (listed == NULL && past == NULL)
        return false;

    memcpy(ret->region, listed != NULL ? listed->region : past->region, sizeof(name_text));
    memcpy(ret->operator_, listed != NULL ? listed->operator_ : past->operator_, sizeof(name_text));
    memcpy(ret->vendor, listed != NULL ? listed->vendor : past->vendor, sizeof(name_text));
    return true;
}

/* Returns a different node that has all of the successor's traits. */
static struct roster_node twin_of(const struct candidate *c)
{
    struct roster_node twin = *c->node;
    memset(twin.name, 0, sizeof(twin.name));
    memset(twin.seal, 0, sizeof(twin.seal));
    return twin;
}

/* Returns true if the policy forbids a walk in which `node` serves the repaired stage, and a node with the successor's
 * traits serves `stage`. */
static bool conflicts_with_twin(const struct candidate *c, const struct roster_node *node, size_t stage)
{
    const struct roster_node twin = twin_of(c);
    return rules_check_pair(c->template, c->stage, node, stage, &twin, NULL) != 0;
}

/* Returns the successor without the traits that it shares with the present holder. An operator who replaces its own
 * node gains nothing, so those are not compared. */
static struct roster_node with_new_traits(const struct candidate *c)
{
    struct roster_node successor = *c->node, holder = {.name = ""};
    (void)find_traits(c, c->holder->node, &holder);

    char *const own[] = {successor.region, successor.operator_, successor.vendor};
    const char *const replaced[] = {holder.region, holder.operator_, holder.vendor};
    for (size_t i = 0; i < TRAIT_COUNT; i++)
        if (str_equal(own[i], replaced[i]))
            own[i][0] = '\0';
    return successor;
}

/* Applies `apart` and `distinct` to the successor and a holder in another stage. */
static int check_apart(const struct candidate *c, size_t stage, const char *name, struct err *err)
{
    if (stage == c->stage || !conflicts_with_twin(c, c->node, stage))
        return 0;

    /* A node whose traits are unknown keeps the successor's, so that a missing roster cannot hide a conflict. */
    const struct roster_node successor = with_new_traits(c);
    struct roster_node other = twin_of(c);
    memcpy(other.name, name, sizeof(other.name));
    const bool is_known = find_traits(c, name, &other);

    if (is_known)
        return rules_check_pair(c->template, c->stage, &successor, stage, &other, err);
    if (rules_check_pair(c->template, c->stage, &successor, stage, &other, NULL) == 0)
        return 0;
    return err_set(err, ERR_CHAIN,
                   "the policy keeps stage %s apart from it, and no past roster says who ran %s; the owner must reseal",
                   c->template->stages[c->stage].name, name);
}

struct holder_check {
    const struct candidate *candidate;
    struct err *err;
};

/* No token may collect two shares of one template, even under another node's name. */
static int check_other_node(void *arg, size_t stage, const struct envelope_member *m)
{
    const struct holder_check *k = arg;
    const struct candidate *c = k->candidate;
    const bool is_same_node = str_equal(m->node, c->node->name) || roster_keys_has_seal(c->node, m->seal);
    if (!is_same_node || (stage == c->request->stage && m->slot == c->holder->slot))
        return 0;
    return err_set(k->err, ERR_CHAIN, "stage %s: node %s holds or once held another share of this envelope",
                   c->template->stages[c->stage].name, c->node->name);
}

static int check_other_traits(void *arg, size_t stage, const struct envelope_member *m)
{
    const struct holder_check *k = arg;
    const struct candidate *c = k->candidate;
    const size_t position = stage - first_stage_of(c);
    int rc = check_apart(c, position, m->node, k->err);
    if (rc == 0)
        return 0;
    return err_wrap(k->err, rc, "%s has had a share of stage %s", m->node, c->template->stages[position].name);
}

static int check_holders(const struct candidate *c, repair_holder_visit check, struct err *err)
{
    return repair_each_holder(c->w->envelope, c->request->stage, check, &(struct holder_check){c, err});
}

int successor_check_holders(const struct chain_world *w, const struct successor_request *r, struct err *err)
{
    struct candidate c = {.w = w, .request = r};
    TRY(look_up(r, &c, err));
    TRY(check_holders(&c, check_other_node, err));
    return check_holders(&c, check_other_traits, err);
}

/* ---- one slot by itself */

static int check_node(const struct candidate *c, struct err *err)
{
    const struct policy_stage *rules = &c->template->stages[c->stage];
    TRY(rules_in_service(c->w->status, rules->name, c->node->name, err));
    TRY(rules_filters(rules, c->node, err));
    if (c->w->envelope->envelope.is_hybrid && c->node->mlkem.len == 0)
        return err_set(err, ERR_CHAIN, "stage %s: the envelope is sealed with ML-KEM, and node %s has no such key",
                       rules->name, c->node->name);
    return 0;
}

/* A sealed share is not bound to `need`, so the owner's key alone can write a lower one into an envelope. */
static int check_need(const struct candidate *c, struct err *err)
{
    const struct policy_stage *rules = &c->template->stages[c->stage];
    const unsigned need = c->sharing->stages[c->stage].need;
    if (need >= rules->need)
        return 0;
    return err_set(err, ERR_POLICY, "stage %s: need is %u, and the policy requires at least %u; the owner must reseal",
                   rules->name, need, rules->need);
}

static bool holds_token_key(const struct candidate *c, size_t stage)
{
    return c->w->envelope->envelope.key.use != KEY_USE_NONE && stage + 1 == c->sharing->stage_count;
}

static int check_replacement(const struct candidate *c, struct err *err)
{
    const struct chain_world *w = c->w;
    const char *stage = c->sharing->stages[c->stage].name;
    const struct policy *p = &w->policy->policy;
    size_t owner = find_owner(w);

    if (p->owner_objects[owner])
        return err_set(err, ERR_REFUSED, "owner %s objects to repairs under this version of policy %s",
                       p->owners[owner].name, p->name);
    if (holds_token_key(c, c->stage))
        return err_set(err, ERR_POLICY, "stage %s holds a key in its tokens, which cannot be moved", stage);

    /* A node that is in service must take part, so that other members cannot give its slot away. */
    if (!c->request->replaced_takes_part && repair_is_in_service(c->holder, w->roster, w->status))
        return err_set(err, ERR_CHAIN, "stage %s: node %s is still in service; it must take part, or be revoked first",
                       stage, c->holder->node);

    TRY(check_need(c, err));
    TRY(check_operator(c, err));
    TRY(check_holders(c, check_other_node, err));
    if (!has_holders_traits(c))
        TRY(check_diversity(c, err));
    return check_holders(c, check_other_traits, err);
}

/* ---- repairs of other slots that are still to come, or whose record is withheld */

struct pair_check {
    const struct candidate *candidate;
    const struct successor_pair *pair;
    bool is_named; /* by the roster */
    struct err *err;
};

/* The successor may already have the share, so this leaves out the rules whose result can change without the policy's
 * or the roster's signers: revocations, and the diversity of the present members. */
static bool may_have_share(const struct candidate *c)
{
    if (holds_token_key(c, c->stage) || rules_filters(&c->template->stages[c->stage], c->node, NULL) != 0)
        return false;
    return check_operator(c, NULL) == 0 && check_holders(c, check_other_node, NULL) == 0 &&
           check_holders(c, check_other_traits, NULL) == 0;
}

/* Returns true if the pair's successor counts as a holder of the slot that m holds or once held. Within one stage, the
 * members themselves remember whom they have given a share, so only the roster reserves there. */
static bool is_reserved(const struct pair_check *k, size_t stage, const struct envelope_member *m)
{
    const struct candidate *c = k->candidate;
    const struct successor_request request = {.stage = stage,
                                              .slot = m->slot,
                                              .successor = k->pair->successor,
                                              .replaced_takes_part = true,
                                              .past = c->request->past};
    struct candidate other = {.w = c->w, .request = &request};
    if (!str_equal(m->node, k->pair->replaced) || look_up(&request, &other, NULL) != 0 || other.holder == c->holder)
        return false;

    if (other.stage != c->stage && k->is_named)
        return may_have_share(&other);
    if (other.stage == c->stage && !k->is_named)
        return false;
    return str_equal(other.holder->node, m->node) && check_node(&other, NULL) == 0 &&
           check_replacement(&other, NULL) == 0;
}

static int check_pair(void *arg, size_t stage, const struct envelope_member *m)
{
    const struct pair_check *k = arg;
    const struct candidate *c = k->candidate;
    const struct successor_pair *pair = k->pair;
    if (!is_reserved(k, stage, m))
        return 0;

    if (str_equal(pair->successor, c->node->name))
        return err_set(k->err, ERR_CHAIN, "stage %s: node %s is reserved for the share of %s; add another node",
                       c->template->stages[c->stage].name, pair->successor, pair->replaced);

    int rc = check_apart(c, stage - first_stage_of(c), pair->successor, k->err);
    if (rc != 0)
        return err_wrap(k->err, rc, "%s is to get the share of %s", pair->successor, pair->replaced);
    return 0;
}

/* Of two pairs that conflict, the first one counts, so only those before the requested repair are checked. */
static int check_pairs(const struct candidate *c, struct err *err)
{
    const struct roster *roster = &c->w->roster->roster;
    const size_t named_count = roster->successor_count;
    for (size_t i = 0; i < named_count + c->request->planned_count; i++) {
        const struct successor_pair *pair =
            i < named_count ? &roster->successors[i] : &c->request->planned[i - named_count];
        struct pair_check k = {.candidate = c, .pair = pair, .is_named = i < named_count, .err = err};
        if (str_equal(pair->replaced, c->holder->node) && str_equal(pair->successor, c->node->name))
            break;
        TRY(repair_each_holder(c->w->envelope, c->request->stage, check_pair, &k));
    }
    return 0;
}

/* ---- a successor that the roster does not name: if its record is withheld, the other stages know nothing of it */

static bool is_apart_from_members(const struct candidate *c, size_t stage)
{
    const struct envelope_stage *s = &c->sharing->stages[stage];
    for (size_t i = 0; i < s->count; i++) {
        struct roster_node member = twin_of(c);
        (void)find_traits(c, s->members[i].node, &member);
        if (rules_check_pair(c->template, c->stage, c->node, stage, &member, NULL) != 0)
            return false;
    }
    return true;
}

/* Returns true if the other stage's own checks would let it give a share to the successor, or to a node that the policy
 * keeps apart from the successor. They do not if the present holder has all the traits that matter. */
static bool could_join(const struct candidate *c, size_t stage)
{
    const struct roster_node successor = with_new_traits(c);
    if (stage == c->stage || holds_token_key(c, stage))
        return false;
    if (conflicts_with_twin(c, &successor, stage))
        return true;
    if (conflicts_with_twin(c, c->node, stage))
        return !is_apart_from_members(c, stage);
    return rules_filters(&c->template->stages[stage], c->node, NULL) == 0;
}

static bool needs_line(const struct candidate *c)
{
    for (size_t stage = 0; stage < c->sharing->stage_count; stage++)
        if (could_join(c, stage))
            return true;
    return false;
}

/* A coordinator could withhold a record, and then get the same successor a share of another stage. A line in the roster
 * tells the members of all stages in advance. */
static int check_named(const struct candidate *c, struct err *err)
{
    const char *replaced = c->holder->node, *successor = c->node->name;
    if (roster_successors_has(&c->w->roster->roster, replaced, successor) || !needs_line(c))
        return 0;
    return err_set(err, ERR_CONFIG,
                   "the roster must name %s as a successor of %s, so that no repair joins two stages: in the network "
                   "file, add `succeeds: [%s]` to node %s and run `enfilade plan`",
                   successor, replaced, replaced, successor);
}

/* ---- all rules */

static int check_waiting_time(const struct policy *p, uint64_t consent_ms, uint64_t now_ms, struct err *err)
{
    bool has_waited = consent_ms <= now_ms && now_ms - consent_ms >= p->repair.wait_ms;
    if (p->repair.wait_ms == 0 || has_waited)
        return 0;

    return err_set(err, ERR_TIME, "policy %s gives owners time to object until %s; run the repair again then", p->name,
                   time_text(min_u64(consent_ms, now_ms) + p->repair.wait_ms).text);
}

int successor_check(const struct chain_world *w, const struct successor_request *r, uint64_t now_ms, struct err *err)
{
    struct candidate c = {.w = w, .request = r};
    TRY(successor_check_envelope(w, now_ms, err));
    TRY(look_up(r, &c, err));
    TRY(check_node(&c, err));

    /* A node that keeps its own slot gains no share, so the other rules do not apply. */
    if (str_equal(c.holder->node, c.node->name))
        return 0;

    TRY(check_replacement(&c, err));
    TRY(check_pairs(&c, err));
    TRY(check_named(&c, err));
    return check_waiting_time(&w->policy->policy, r->consent_ms, now_ms, err);
}
