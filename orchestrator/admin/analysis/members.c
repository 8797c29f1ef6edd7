/* members: searches for members that are spread well and have the same number of spares in every stage, lowers those
 * aims until it finds some, and then adds the nodes that still fit. */
#include "orchestrator/admin/analysis/members.h"
#include "common/admission/post_quantum.h"
#include "common/admission/rules.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/roster_attestation.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The candidates that one search tries. The first limit is lower, because a search for a spread is optional. */
#define SPREAD_STEPS_MAX 20000u
#define STEPS_MAX 200000u

#define BY_REGION (1u << TRAIT_REGION)
#define BY_OPERATOR (1u << TRAIT_OPERATOR)

struct candidate {
    const struct roster_node *node;
    bool is_up, is_attested;
    bool may_be_last, may_be_earlier; /* the stages that it may serve */
    uint8_t rank[HASH_LEN];
    const struct roster_node *twin; /* the last better candidate that no rule can tell from this one; or NULL */
};

struct search {
    const struct policy_template *template;
    const struct candidate *candidates; /* best first */
    size_t candidate_count;
    bool ignores_outages;
    unsigned spread;                /* BY_ bits: the losses that the members must survive */
    unsigned can_spread[STAGE_MAX]; /* those that the stage would survive with all nodes that it admits */
    unsigned steps_left;
    size_t order[STAGE_MAX]; /* the stages, beginning with the one that admits the fewest nodes */
    size_t admitted[STAGE_MAX], least[STAGE_MAX], most[STAGE_MAX], target[STAGE_MAX], count[STAGE_MAX];
    const struct roster_node *chosen[STAGE_MAX][SLOT_MAX];
};

static bool is_alike(const struct roster_node *a, const struct roster_node *b, enum trait trait)
{
    return str_equal(rules_trait(a, trait), rules_trait(b, trait));
}

size_t members_largest_group(const struct document *roster, const struct seal_stage *stage, enum trait trait)
{
    const struct roster_node *nodes[SLOT_MAX];
    size_t largest = 0;
    for (size_t i = 0; i < stage->count; i++) {
        size_t size = 1;
        nodes[i] = roster_find(roster, bytes_str(stage->nodes[i]));
        for (size_t k = 0; k < i; k++)
            size += is_alike(nodes[i], nodes[k], trait);
        if (size > largest)
            largest = size;
    }
    return largest;
}

/* ---- the candidates */

void members_rank(const struct policy *policy, const struct roster_node *node, uint8_t ret[HASH_LEN])
{
    char seed[2 * sizeof(name_text)];
    (void)snprintf(seed, sizeof(seed), "%s %s", policy->name, node->name);
    sha256(bytes_str(seed), ret);
}

static int compare_candidates(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    if (a->is_up != b->is_up)
        return a->is_up ? -1 : 1;
    if (a->is_attested != b->is_attested)
        return a->is_attested ? -1 : 1;
    if (roster_shares_in_token(a->node) != roster_shares_in_token(b->node))
        return roster_shares_in_token(a->node) ? -1 : 1;
    return memcmp(a->rank, b->rank, HASH_LEN);
}

static size_t keep_one_per_device(struct candidate *all, size_t count)
{
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        size_t k = 0;
        while (k < kept && !roster_attestation_shares_device(all[k].node, all[i].node))
            k++;
        if (k == kept)
            all[kept++] = all[i];
    }
    return kept;
}

static bool are_twins(const struct candidate *a, const struct candidate *b)
{
    for (enum trait trait = 0; trait < TRAIT_COUNT; trait++)
        if (!is_alike(a->node, b->node, trait))
            return false;
    return a->is_up == b->is_up && a->is_attested == b->is_attested && a->may_be_last == b->may_be_last &&
           roster_shares_in_token(a->node) == roster_shares_in_token(b->node);
}

static void find_twins(struct candidate *all, size_t count)
{
    for (size_t i = 1; i < count; i++)
        for (size_t k = i; k > 0 && all[i].twin == NULL; k--)
            if (are_twins(&all[i], &all[k - 1]))
                all[i].twin = all[k - 1].node;
}

static bool is_holder(const struct members_request *r, const struct roster_node *node)
{
    for (size_t i = 0; i < r->holder_count; i++)
        if (str_equal(r->holders[i], node->name))
            return true;
    return false;
}

static size_t list_candidates(const struct members_request *r, struct candidate *ret)
{
    size_t count = 0;
    for (size_t i = 0; i < r->roster->roster.count; i++) {
        const struct roster_node *node = &r->roster->roster.nodes[i];
        if ((node->roles & NODE_HSM) == 0 || rules_in_service(r->status, "", node->name, NULL) != 0)
            continue;
        if (r->is_leaving != NULL && r->is_leaving[i])
            continue;
        if (post_quantum_applies(&r->policy->policy, NULL) && node->mlkem.len == 0)
            continue;

        ret[count] = (struct candidate){.node = node,
                                        .is_up = r->is_up == NULL || r->is_up[i],
                                        .is_attested = r->is_attested != NULL && r->is_attested[i],
                                        .may_be_last = r->holder_count == 0 || is_holder(r, node),
                                        .may_be_earlier = !is_holder(r, node)};
        members_rank(&r->policy->policy, node, ret[count++].rank);
    }

    qsort(ret, count, sizeof(*ret), compare_candidates);
    count = keep_one_per_device(ret, count);
    find_twins(ret, count);
    return count;
}

/* ---- the search */

static bool admits(const struct search *s, size_t stage, const struct candidate *c)
{
    const struct policy_stage *rules = &s->template->stages[stage];
    if (!(stage + 1 == s->template->stage_count ? c->may_be_last : c->may_be_earlier))
        return false;
    return rules_filters(rules, c->node, NULL) == 0 && (rules->hsm_keys != HSM_KEYS_ATTESTED || c->is_attested);
}

/* Two members of a stage with need 1 never serve the same walk. */
static bool fits_with_others(const struct search *s, size_t stage, const struct roster_node *node)
{
    for (size_t i = 0; i < s->template->stage_count; i++) {
        bool is_alternate = i == stage && s->template->stages[i].need == 1;
        for (size_t k = 0; k < s->count[i]; k++)
            if (s->chosen[i][k] == node ||
                (!is_alternate && rules_check_pair(s->template, stage, node, i, s->chosen[i][k], NULL) != 0))
                return false;
    }
    return true;
}

static bool try_add(struct search *s, size_t stage, const struct candidate *c)
{
    const struct policy_stage *rules = &s->template->stages[stage];
    size_t count = s->count[stage];
    bool needs_up = count < rules->need && !s->ignores_outages;
    if (count == SLOT_MAX || (needs_up && !c->is_up))
        return false;
    if (!admits(s, stage, c) || !fits_with_others(s, stage, c->node))
        return false;

    s->chosen[stage][count] = c->node;
    if (rules_diverse(rules, s->chosen[stage], count + 1, rules->need, NULL) != 0)
        return false;
    s->count[stage]++;
    return true;
}

static bool is_chosen(const struct search *s, const struct roster_node *node)
{
    for (size_t i = 0; i < s->template->stage_count; i++)
        for (size_t k = 0; k < s->count[i]; k++)
            if (s->chosen[i][k] == node)
                return true;
    return false;
}

/* A stage survives the loss of a region or operator if that has no more members than the stage has spares. */
static bool keeps_spread(const struct search *s, size_t stage, const struct roster_node *node)
{
    const size_t spares = s->target[stage] - s->template->stages[stage].need;
    for (enum trait trait = 0; trait < TRAIT_COUNT; trait++) {
        size_t size = 1;
        if ((s->spread & s->can_spread[stage] & 1u << trait) == 0)
            continue;

        for (size_t k = 0; k < s->count[stage]; k++)
            size += is_alike(s->chosen[stage][k], node, trait);
        if (size > spares)
            return false;
    }
    return true;
}

static bool fill_from(struct search *s, size_t position);

/* Completes the stage order[position] with the candidates from `from` on, and then the later stages. Twins are taken
 * only in their order, so that no choice is tried twice. The recursion is at most STAGE_MAX * (SLOT_MAX + 2) deep. */
static bool fill_stage(struct search *s, size_t position, size_t from) /* NOLINT(misc-no-recursion) */
{
    size_t stage = s->order[position];
    if (s->count[stage] == s->target[stage])
        return fill_from(s, position + 1);

    for (size_t i = from; i < s->candidate_count && s->steps_left > 0; i++) {
        const struct candidate *c = &s->candidates[i];
        if (c->twin != NULL && !is_chosen(s, c->twin))
            continue;

        s->steps_left--;
        if (!keeps_spread(s, stage, c->node) || !try_add(s, stage, c))
            continue;
        if (fill_stage(s, position, i + 1))
            return true;
        s->count[stage]--;
    }
    return false;
}

static bool fill_from(struct search *s, size_t position) /* NOLINT(misc-no-recursion) */
{
    if (position == s->template->stage_count)
        return true;
    size_t stage = s->order[position];
    for (s->target[stage] = s->least[stage]; s->target[stage] <= s->most[stage]; s->target[stage]++)
        if (fill_stage(s, position, 0))
            return true;
    return false;
}

/* If any members survive a loss, some 2 * need of them do, so larger stages are not tried. */
static bool search_with(struct search *s, unsigned spread, size_t spares)
{
    size_t total = 0;
    for (size_t i = 0; i < s->template->stage_count; i++) {
        const size_t need = s->template->stages[i].need, limit = min_size(s->admitted[i], SLOT_MAX);
        if (limit < need)
            return false;

        s->least[i] = min_size(need + spares, limit);
        s->most[i] = s->least[i];
        if ((spread & s->can_spread[i]) != 0 && need > spares)
            s->most[i] = min_size(2 * need, limit);
        s->count[i] = 0;
        total += s->least[i];
    }

    s->spread = spread;
    s->steps_left = spread != 0 ? SPREAD_STEPS_MAX : STEPS_MAX;
    return total <= s->candidate_count && fill_from(s, 0);
}

static bool can_spread(const struct search *s, size_t stage, enum trait trait)
{
    const struct policy_stage *rules = &s->template->stages[stage];
    /* A group that is too large has one of any `need` nodes. */
    for (size_t i = 0, tried = 0; i < s->candidate_count && tried < rules->need; i++) {
        size_t others = 0;
        if (!admits(s, stage, &s->candidates[i]))
            continue;
        tried++;

        for (size_t k = 0; k < s->candidate_count; k++)
            others +=
                admits(s, stage, &s->candidates[k]) && !is_alike(s->candidates[i].node, s->candidates[k].node, trait);
        if (others < rules->need)
            return false;
    }
    return true;
}

static void survey_stages(struct search *s)
{
    for (size_t i = 0; i < s->template->stage_count; i++) {
        size_t at = i;
        for (size_t k = 0; k < s->candidate_count; k++)
            s->admitted[i] += admits(s, i, &s->candidates[k]);
        for (enum trait trait = 0; trait < TRAIT_COUNT; trait++)
            s->can_spread[i] |= (unsigned)can_spread(s, i, trait) << trait;

        for (; at > 0 && s->admitted[s->order[at - 1]] > s->admitted[i]; at--)
            s->order[at] = s->order[at - 1];
        s->order[at] = i;
    }
}

/* A stage that the policy confines to one region or operator is exempt, and the others are still spread. */
static bool search_best(struct search *s)
{
    unsigned first = BY_OPERATOR, second = BY_REGION;
    for (size_t i = 0; i < s->template->stage_count; i++)
        if ((s->can_spread[i] & BY_OPERATOR) == 0) {
            first = BY_REGION;
            second = BY_OPERATOR;
        }

    const unsigned spreads[] = {first | second, first, second, 0};
    for (size_t i = 0; i < COUNT_OF(spreads); i++)
        for (size_t spares = MEMBERS_SPARES_MAX; spares > 0; spares--)
            if (search_with(s, spreads[i], spares))
                return true;
    return search_with(s, 0, 0);
}

static void add_remaining_spares(struct search *s)
{
    for (size_t spares = 1; spares <= MEMBERS_SPARES_MAX; spares++)
        for (size_t i = 0; i < s->template->stage_count; i++)
            for (size_t k = 0; k < s->candidate_count && s->count[i] < s->template->stages[i].need + spares; k++)
                (void)try_add(s, i, &s->candidates[k]);
}

static int explain_failure(struct search *s, struct err *err)
{
    size_t needed = 0;
    s->ignores_outages = true;
    if (search_with(s, 0, 0))
        return err_set(err, ERR_UNAVAILABLE,
                       "too few nodes are up to open a new secret; `enfilade network status` shows which are down");

    for (size_t i = 0; i < s->template->stage_count; i++) {
        const struct policy_stage *stage = &s->template->stages[i];
        if (s->admitted[i] < stage->need)
            return err_set(err, ERR_POLICY, "stage %s needs %u nodes, and admits only %zu of those in service%s",
                           stage->name, stage->need, s->admitted[i],
                           stage->hsm_keys == HSM_KEYS_ATTESTED ? "; see `enfilade attestation list`" : "");
        needed += stage->need;
    }

    if (needed > s->candidate_count)
        return err_set(err, ERR_POLICY, "its stages need %zu different HSM nodes, and only %zu are in service", needed,
                       s->candidate_count);
    return err_set(err, ERR_POLICY,
                   "no choice of nodes was found that meets its rules on regions, operators and vendors; see `enfilade "
                   "policy lint`");
}

int members_check_key_stage(const struct policy_template *t, struct err *err)
{
    const struct policy_stage *last = &t->stages[t->stage_count - 1];
    if (last->need == 1)
        return 0;
    return err_set(err, ERR_POLICY,
                   "the last stage, %s, has `need: %u`, so no signing or decryption key can use it. For such a key, "
                   "write a policy with `enfilade policy new --needs 1,1`",
                   last->name, last->need);
}

static int choose_for(struct search *s, struct seal_stage *ret, struct err *err)
{
    survey_stages(s);
    if (!search_best(s))
        return explain_failure(s, err);
    add_remaining_spares(s);

    for (size_t i = 0; i < s->template->stage_count; i++) {
        ret[i] = (struct seal_stage){.need = s->template->stages[i].need, .count = s->count[i]};
        WORDS_COPY(ret[i].name, s->template->stages[i].name);
        WORDS_COPY(ret[i].template, s->template->name);
        for (size_t k = 0; k < s->count[i]; k++)
            WORDS_COPY(ret[i].nodes[k], s->chosen[i][k]->name);
    }
    return 0;
}

static int choose_for_templates(const struct members_request *r, struct seal_stage *ret, size_t *ret_count,
                                struct err *err)
{
    const struct policy *p = &r->policy->policy;
    struct candidate *candidates = alloc_zeroed(r->roster->roster.count + 1, sizeof(*candidates));

    size_t candidate_count = list_candidates(r, candidates), count = 0;
    int rc = 0;
    for (size_t i = r->weakest; rc == 0 && i < p->template_count; i++) {
        const struct policy_template *t = &p->templates[i];
        struct search s = {.template = t, .candidates = candidates, .candidate_count = candidate_count};
        if (r->holder_count > 0)
            rc = members_check_key_stage(t, err);
        if (rc == 0)
            rc = choose_for(&s, ret + count, err);
        if (rc != 0)
            (void)err_wrap(err, rc, "policy %s%s%s", p->name, t->name[0] != '\0' ? ", template " : "", t->name);
        if (rc == ERR_POLICY && post_quantum_applies(p, NULL))
            (void)err_wrap(err, rc, "only nodes with an ML-KEM key count (see `enfilade node post-quantum`)");
        count += t->stage_count;
    }

    free(candidates);
    if (rc == 0)
        *ret_count = count;
    return rc;
}

static bool has_enough_up(const struct members_request *r, const struct seal_stage *stages, size_t count)
{
    for (const struct seal_stage *s = stages; s < stages + count; s++) {
        size_t up = 0;
        for (size_t i = 0; i < s->count; i++)
            up += r->is_up[roster_find(r->roster, bytes_str(s->nodes[i])) - r->roster->roster.nodes];
        if (up < s->need)
            return false;
    }
    return true;
}

int members_choose(const struct members_request *r, struct seal_stage ret[STAGES_ALL_MAX], size_t *ret_count,
                   struct err *err)
{
    struct members_request all_up = *r;
    size_t count = 0;
    all_up.is_up = NULL;
    TRY(choose_for_templates(&all_up, ret, &count, err));

    if (r->is_up != NULL && !has_enough_up(r, ret, count))
        return choose_for_templates(r, ret, ret_count, err);
    *ret_count = count;
    return 0;
}
