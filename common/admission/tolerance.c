/* tolerance: counts the spare members, and then searches for fewer failures that leave no walk. */
#include "common/admission/tolerance.h"
#include "common/admission/member_set.h"
#include "common/admission/rules.h"
#include "common/documents/audit_levels.h"
#include "common/documents/repair.h"
#include "common/walk/committee.h"
#include <limits.h>
#include <stdio.h>

#define TRIES_MAX 20000u /* for one search; enough for five failures among 17 nodes */
#define NODES_MAX 1000u  /* of a roster */

void tolerance_add(struct tolerance *least, const struct tolerance *limit)
{
    if (least->why[0] == '\0' || limit->margin < least->margin)
        *least = *limit;
}

enum audit_level tolerance_audit_level(const struct document *policy)
{
    return audit_levels_strongest(audit_levels_of_policy(policy));
}

void tolerance_add_mirrors(struct tolerance *least, enum audit_level level, size_t mirrors, size_t reachable)
{
    if (level == AUDIT_LOCAL)
        return;

    const unsigned quorum = mirrors > 0 ? committee_quorum_for(level, mirrors) : 1;
    struct tolerance own = {.margin = (int)reachable - (int)quorum, .is_limited_by_mirrors = true};
    (void)snprintf(own.why, sizeof(own.why), "a confirmed entry needs %u of its node's mirrors and has %zu", quorum,
                   reachable);
    tolerance_add(least, &own);
}

/* ---- the members that count */

struct member {
    const struct impact_node *log; /* NULL if it needs no mirrors */
    int spare_mirrors;
    bool is_unverified;
};

enum fate { FATE_OPEN, FATE_FAILED, FATE_SURVIVES };

struct trial { /* of some consecutive stages */
    const struct tolerance_question *question;
    struct policy_template rules; /* has no stages if they are not known */
    struct member_pool pool;      /* the members that count now */
    struct member members[STAGE_MAX][SLOT_MAX];
    uint16_t lost, must_move; /* of the last stage */
    int unverified_count, least_spare_mirrors;

    uint8_t fates[NODES_MAX]; /* by the index in the roster */
    unsigned tries;
};

static bool must_move(const struct impact_state *s, const struct envelope_member *m)
{
    if (s->roster != NULL)
        return !repair_is_in_service(m, s->roster, s->status);
    return s->status != NULL && status_revokes(s->status, REVOKED_NODE, bytes_str(m->node));
}

static size_t index_of(const struct trial *t, const struct roster_node *node)
{
    return (size_t)(node - t->question->network.roster->roster.nodes);
}

/* Returns false if the member cannot serve this stage now. */
static bool add_member(struct trial *t, size_t stage, const struct envelope_member *m)
{
    const struct impact_state *s = &t->question->network;
    const struct policy_stage *rules = t->rules.stages != NULL ? &t->rules.stages[stage] : NULL;
    const struct roster_node *node = s->roster != NULL ? roster_find(s->roster, bytes_str(m->node)) : NULL;
    const struct impact_node *state = node != NULL && s->nodes != NULL ? &s->nodes[index_of(t, node)] : NULL;
    if ((state != NULL && !state->serves) || (rules != NULL && rules_filters(rules, node, NULL) != 0))
        return false;

    struct member member = {.spare_mirrors = INT_MAX, .is_unverified = m->is_unverified};
    if (state != NULL && rules != NULL && rules->audit != AUDIT_LOCAL && !t->question->ignores_mirrors) {
        member.log = state;
        member.spare_mirrors = (int)state->have - (int)impact_need(state, rules->audit);
    }
    if (member.spare_mirrors < 0)
        return false;

    struct member_pool_stage *pool = &t->pool.stages[stage];
    t->members[stage][pool->count] = member;
    pool->node[pool->count++] = node;
    t->unverified_count += m->is_unverified;
    if (member.spare_mirrors < t->least_spare_mirrors)
        t->least_spare_mirrors = member.spare_mirrors;
    return true;
}

static void add_stage(struct trial *t, const struct envelope_stage *stage)
{
    const struct tolerance_question *q = t->question;
    const unsigned excluded = q->excluded != NULL ? q->excluded[stage - q->envelope->envelope.stages] : 0;
    const size_t index = t->pool.stage_count++;
    t->pool.stages[index].need = stage->need;

    for (size_t i = 0; i < stage->count; i++) {
        const uint16_t bit = (uint16_t)(1u << i);
        if (must_move(&q->network, &stage->members[i]))
            t->must_move |= bit;
        if (((t->must_move | excluded) & bit) != 0 || !add_member(t, index, &stage->members[i]))
            t->lost |= bit;
    }
}

/* Returns NULL if the rules are not known, or cannot be applied. */
static const struct policy_template *rules_of(const struct tolerance_question *q,
                                              const struct envelope_sharing *sharing)
{
    if (q->policy == NULL || q->network.roster == NULL)
        return NULL;
    const struct policy_template *rules = policy_template(&q->policy->policy, sharing->template);
    return rules != NULL && rules->stage_count == sharing->stage_count ? rules : NULL;
}

static void begin(struct trial *t, const struct tolerance_question *q, struct policy_template rules,
                  const struct envelope_stage *stages)
{
    *t = (struct trial){.question = q, .rules = rules, .pool.template = &t->rules, .least_spare_mirrors = INT_MAX};
    for (size_t i = 0; i < rules.stage_count; i++) {
        t->lost = t->must_move = 0;
        add_stage(t, &stages[i]);
    }
}

/* ---- the search. A set of failures closes the stages only if it hits every walk, so the search finds one walk and
 * tries only the nodes on which that depends. */

static int count_spare_mirrors(const struct trial *t, const struct member *m)
{
    int count = m->spare_mirrors;
    for (size_t i = 0; m->log != NULL && i < m->log->have; i++)
        count -= t->fates[m->log->cosigners[i]] == FATE_FAILED;
    return count;
}

static bool find_walk(const struct trial *t, bool uses_unverified, struct member_set *ret)
{
    struct member_candidates candidates[STAGE_MAX];
    for (size_t s = 0; s < t->pool.stage_count; s++) {
        candidates[s] = (struct member_candidates){.count = 0};
        for (unsigned i = 0; i < t->pool.stages[s].count; i++) {
            const struct member *m = &t->members[s][i];
            const bool has_failed = t->fates[index_of(t, t->pool.stages[s].node[i])] == FATE_FAILED;
            if (!has_failed && count_spare_mirrors(t, m) >= 0 && (uses_unverified || !m->is_unverified))
                candidates[s].member[candidates[s].count++] = (uint8_t)i;
        }
    }
    return member_set_find(&t->pool, candidates, &(struct needs){0}, ret, NULL) == 0;
}

/* Marks the nodes that can end this walk with so many more failures. */
static void mark_needed(const struct trial *t, const struct member_set *walk, int more, bool ret[NODES_MAX])
{
    for (size_t s = 0; s < t->pool.stage_count; s++)
        for (unsigned i = 0; i < t->pool.stages[s].count; i++) {
            const struct member *m = &t->members[s][i];
            if (!member_set_has(walk, s, i))
                continue;

            ret[index_of(t, t->pool.stages[s].node[i])] = true;
            const size_t mirror_count = m->log != NULL && count_spare_mirrors(t, m) < more ? m->log->have : 0;
            for (size_t k = 0; k < mirror_count; k++)
                ret[m->log->cosigners[k]] = true;
        }
}

/* Returns true if so many more failures can close the stages, or if the search gives up. */
static bool may_close(struct trial *t, int more)
{
    struct member_set walk;
    t->tries++;
    if (t->tries > TRIES_MAX || !find_walk(t, false, &walk))
        return true;
    if (more == 0)
        return false;

    const size_t node_count = t->question->network.roster->roster.count;
    bool is_tried[NODES_MAX] = {false};
    mark_needed(t, &walk, more, is_tried);

    /* Once a node has been tried, all sets that contain it have. */
    bool closes = false;
    for (size_t i = 0; i < node_count; i++) {
        is_tried[i] = is_tried[i] && !closes && t->fates[i] == FATE_OPEN;
        if (!is_tried[i])
            continue;
        t->fates[i] = FATE_FAILED;
        closes = may_close(t, more - 1);
        t->fates[i] = FATE_SURVIVES;
    }

    for (size_t i = 0; i < node_count; i++)
        if (is_tried[i])
            t->fates[i] = FATE_OPEN;
    return closes;
}

/* Returns the failures that the stages tolerate, which are known to be at most `most`, or -1. */
static int search(struct trial *t, int most)
{
    struct member_set walk;
    int safe = 0;
    if (member_pool_check(&t->pool, LINEUP_ANY, NULL) == 0) /* any members may serve together, as after a put */
        safe = most < t->least_spare_mirrors ? most : t->least_spare_mirrors;
    else if (!find_walk(t, true, &walk))
        return -1;

    while (safe < most && !may_close(t, safe + 1))
        safe++;
    return safe;
}

/* ---- one stage */

static struct tolerance count_members(const struct trial *t, const struct envelope_stage *stage)
{
    const unsigned count = t->pool.stages[0].count;
    struct tolerance result = {.margin = (int)count - (int)stage->need};
    if (result.margin > 0)
        result.margin = result.margin > t->unverified_count ? result.margin - t->unverified_count : 0;

    (void)snprintf(result.why, sizeof(result.why), "stage %s needs %u of its %zu members and has %u%s", stage->name,
                   stage->need, stage->count, count,
                   t->unverified_count > 0 ? ", but no walk has verified a rebuilt share yet" : "");
    return result;
}

static bool has_equal_traits(const struct member_pool_stage *pool, enum trait trait)
{
    for (unsigned i = 0; i < pool->count; i++)
        for (unsigned k = 0; k < i; k++)
            if (str_equal(rules_trait(pool->node[i], trait), rules_trait(pool->node[k], trait)))
                return true;
    return false;
}

static void explain_diversity(const struct trial *t, const char *stage, struct tolerance *result)
{
    const struct member_pool_stage *pool = &t->pool.stages[0];
    for (enum trait trait = 0; trait < TRAIT_COUNT; trait++) {
        const bool is_distinct = (t->rules.distinct & 1u << trait) != 0;
        const unsigned minimum = is_distinct ? pool->need : rules_min_distinct(t->rules.stages, trait);
        if (minimum < 2 || !has_equal_traits(pool, trait))
            continue;

        (void)snprintf(result->why, sizeof(result->why),
                       "stage %s needs members of %u different %ss, and some have the same one", stage, minimum,
                       trait_name(trait));
        return;
    }
}

static struct tolerance examine_stage(struct trial *t, const struct tolerance_question *q,
                                      const struct envelope_sharing *sharing, size_t index)
{
    const struct envelope_stage *stage = &sharing->stages[index];
    const struct policy_template *all = rules_of(q, sharing);
    struct policy_template rules = {.stage_count = 1};
    if (all != NULL)
        rules = (struct policy_template){.stages = &all->stages[index], .stage_count = 1, .distinct = all->distinct};
    begin(t, q, rules, stage);

    struct tolerance result = count_members(t, stage);
    const int spare_members = result.margin;
    if (all == NULL || spare_members < 0)
        return result;

    result.margin = search(t, spare_members);
    result.is_limited_by_mirrors = result.margin < spare_members && result.margin >= t->least_spare_mirrors;
    if (result.is_limited_by_mirrors)
        (void)snprintf(result.why, sizeof(result.why), "the members of stage %s have %d spare mirror%s", stage->name,
                       result.margin, result.margin == 1 ? "" : "s");
    else if (result.margin < spare_members)
        explain_diversity(t, stage->name, &result);
    return result;
}

struct tolerance tolerance_of_stage(const struct tolerance_question *q, const struct envelope_sharing *sharing,
                                    size_t stage)
{
    struct trial t;
    return examine_stage(&t, q, sharing, stage);
}

/* ---- all stages */

void tolerance_add_between_stages(struct tolerance *least, const struct tolerance_question *q,
                                  const struct envelope_sharing *sharing)
{
    const struct policy_template *rules = rules_of(q, sharing);
    if (least->margin < 0 || rules == NULL || (rules->distinct == 0 && rules->apart_count == 0))
        return;

    struct trial t;
    begin(&t, q, *rules, sharing->stages);
    if (member_pool_check(&t.pool, LINEUP_ANY, NULL) == 0)
        return;

    const struct tolerance own = {search(&t, least->margin),
                                  .why = "the policy forbids some members of different stages to serve together"};
    tolerance_add(least, &own);
}

struct tolerance tolerance_of_envelope(const struct tolerance_question *q, struct tolerance_members *ret_members)
{
    const struct envelope *e = &q->envelope->envelope;
    struct tolerance best = {.margin = 0};
    struct tolerance_members members = {0};
    for (const struct envelope_sharing *sharing = e->sharings; sharing < e->sharings + e->sharing_count; sharing++) {
        struct tolerance least = {.margin = 0};
        for (size_t i = 0; i < sharing->stage_count; i++) {
            struct trial t;
            const struct tolerance own = examine_stage(&t, q, sharing, i);
            tolerance_add(&least, &own);
            members.lost[&sharing->stages[i] - e->stages] = t.lost;
            members.must_move[&sharing->stages[i] - e->stages] = t.must_move;
        }

        tolerance_add_between_stages(&least, q, sharing);
        if (sharing == e->sharings || least.margin > best.margin)
            best = least;
    }

    if (ret_members != NULL)
        *ret_members = members;
    return best;
}
