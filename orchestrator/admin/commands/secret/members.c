/* members: searches for members with the same number of spares in every stage, and then adds the nodes that still fit.
 */
#include "orchestrator/admin/commands/secret/members.h"
#include "common/admission/post_quantum.h"
#include "common/admission/rules.h"
#include "common/documents/roster_attestation.h"
#include "orchestrator/base/words.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEPS_MAX 200000u /* candidates that one search tries */

struct candidate {
    const struct roster_node *node;
    bool is_up, is_attested;
    uint8_t rank[HASH_LEN];
};

struct search {
    const struct policy_template *template;
    const struct candidate *candidates; /* best first */
    size_t candidate_count;
    bool ignores_outages;
    unsigned steps;
    size_t order[STAGE_MAX]; /* the stages, beginning with the one that admits the fewest nodes */
    size_t admitted[STAGE_MAX], target[STAGE_MAX], count[STAGE_MAX];
    const struct roster_node *chosen[STAGE_MAX][SLOT_MAX];
};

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

static size_t list_candidates(const struct members_request *r, struct candidate *ret)
{
    char id[2 * ENVELOPE_ID_LEN + 1], seed[sizeof(id) + sizeof(name_text)];
    size_t count = 0;
    hex_encode(BYTES(r->id, ENVELOPE_ID_LEN), id);
    for (size_t i = 0; i < r->roster->roster.count; i++) {
        const struct roster_node *node = &r->roster->roster.nodes[i];
        if ((node->roles & NODE_HSM) == 0 || rules_in_service(r->status, "", node->name, NULL) != 0)
            continue;
        if (r->is_leaving != NULL && r->is_leaving[i])
            continue;
        if (post_quantum_applies(&r->policy->policy, NULL) && node->mlkem.len == 0)
            continue;
        ret[count] = (struct candidate){
            .node = node, .is_up = r->is_up[i], .is_attested = r->is_attested != NULL && r->is_attested[i]};
        (void)snprintf(seed, sizeof(seed), "%s %s", id, node->name);
        sha256(bytes_str(seed), ret[count++].rank);
    }
    qsort(ret, count, sizeof(*ret), compare_candidates);
    return keep_one_per_device(ret, count);
}

static bool admits(const struct policy_stage *rules, const struct candidate *c)
{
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
    if (count == SLOT_MAX || (count < rules->need && !c->is_up && !s->ignores_outages) || !admits(rules, c) ||
        !fits_with_others(s, stage, c->node))
        return false;
    s->chosen[stage][count] = c->node;
    if (rules_diverse(rules, s->chosen[stage], count + 1, rules->need, NULL) != 0)
        return false;
    s->count[stage]++;
    return true;
}

/* Backtracks over the stages from order[position] on. The recursion is at most STAGE_MAX * (SLOT_MAX + 1) deep. */
static bool fill(struct search *s, size_t position, size_t from) /* NOLINT(misc-no-recursion) */
{
    if (position == s->template->stage_count)
        return true;
    size_t stage = s->order[position];
    if (s->count[stage] == s->target[stage])
        return fill(s, position + 1, 0);
    for (size_t i = from; i < s->candidate_count && s->steps++ < STEPS_MAX; i++) {
        if (!try_add(s, stage, &s->candidates[i]))
            continue;
        if (fill(s, position, i + 1))
            return true;
        s->count[stage]--;
    }
    return false;
}

static bool search_with(struct search *s, size_t spares)
{
    size_t total = 0;
    for (size_t i = 0; i < s->template->stage_count; i++) {
        size_t need = s->template->stages[i].need;
        size_t most = s->admitted[i] < SLOT_MAX ? s->admitted[i] : SLOT_MAX;
        if (most < need)
            return false;
        s->target[i] = need + spares < most ? need + spares : most;
        s->count[i] = 0;
        total += s->target[i];
    }
    s->steps = 0;
    return total <= s->candidate_count && fill(s, 0, 0);
}

static void order_stages(struct search *s)
{
    for (size_t i = 0; i < s->template->stage_count; i++) {
        size_t at = i;
        for (size_t k = 0; k < s->candidate_count; k++)
            s->admitted[i] += admits(&s->template->stages[i], &s->candidates[k]);
        for (; at > 0 && s->admitted[s->order[at - 1]] > s->admitted[i]; at--)
            s->order[at] = s->order[at - 1];
        s->order[at] = i;
    }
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
    if (search_with(s, 0))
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

static int choose_for(struct search *s, struct seal_stage *ret, struct err *err)
{
    size_t spares = MEMBERS_SPARES_MAX;
    order_stages(s);
    while (!search_with(s, spares))
        if (spares-- == 0)
            return explain_failure(s, err);
    add_remaining_spares(s);
    for (size_t i = 0; i < s->template->stage_count; i++) {
        ret[i] = (struct seal_stage){.need = s->template->stages[i].need, .count = s->count[i]};
        words_copy(ret[i].name, sizeof(ret[i].name), s->template->stages[i].name);
        words_copy(ret[i].template, sizeof(ret[i].template), s->template->name);
        for (size_t k = 0; k < s->count[i]; k++)
            words_copy(ret[i].nodes[k], sizeof(ret[i].nodes[k]), s->chosen[i][k]->name);
    }
    return 0;
}

int members_choose(const struct members_request *r, struct seal_stage ret[STAGES_ALL_MAX], size_t *ret_count,
                   struct err *err)
{
    const struct policy *p = &r->policy->policy;
    struct candidate *candidates = calloc(r->roster->roster.count + 1, sizeof(*candidates));
    if (candidates == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    size_t candidate_count = list_candidates(r, candidates), count = 0;
    int rc = 0;
    for (size_t i = r->weakest; rc == 0 && i < p->template_count; i++) {
        const struct policy_template *t = &p->templates[i];
        struct search s = {.template = t, .candidates = candidates, .candidate_count = candidate_count};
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
