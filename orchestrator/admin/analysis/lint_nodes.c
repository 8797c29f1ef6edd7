/* lint_nodes: reports what one node, operator, region or vendor could open alone, and what its loss would block.
 *
 * Both questions search for a set of members that completes every stage. An attacker with enough shares is not bound
 * by diversity rules, so the first question uses a copy of the template without them. */
#include "common/admission/member_set.h"
#include "common/admission/rules.h"
#include "common/admission/tolerance.h"
#include "common/base/value_text.h"
#include "common/documents/audit_levels.h"
#include "common/documents/roster_attestation.h"
#include "common/factors/solver.h"
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/cli/description.h"
#include <string.h>

#define NODES_MAX 1000 /* of a roster */
#define BY_NAME TRAIT_COUNT

struct node_group { /* the nodes that share a region, operator or vendor, or one node by name */
    unsigned by;
    const char *value;
};

struct question {
    const struct policy_context *context;
    const struct policy_template *template;
    struct node_group node_group;
    bool is_alone; /* use only the group's nodes; otherwise use all other nodes */
    bool ignores_rules;
};

static const char *kind_of(struct node_group p)
{
    return p.by == BY_NAME ? "node" : trait_name(p.by);
}

static const char *value_of(const struct roster_node *n, unsigned by)
{
    return by == BY_NAME ? n->name : rules_trait(n, by);
}

/* A revoked node serves no walk, but keeps its shares. */
static bool is_available(const struct question *q, const struct roster_node *n)
{
    const struct document *status = q->context->status;
    if (str_equal(value_of(n, q->node_group.by), q->node_group.value))
        return q->is_alone;
    return !q->is_alone && (status == NULL || !status_revokes(status, REVOKED_NODE, bytes_str(n->name)));
}

/* Repeatedly picks the node that has the least in common with those already picked. */
static void take_varied(const struct roster_node **some, size_t count, struct member_pool_stage *to)
{
    unsigned shared[NODES_MAX] = {0};
    while (to->count < SLOT_MAX && to->count < count) {
        size_t best = 0;
        for (size_t i = 1; i < count; i++)
            if (shared[i] < shared[best])
                best = i;

        to->node[to->count++] = some[best];
        shared[best] = SLOT_MAX * TRAIT_COUNT; /* more than any other can reach */
        for (size_t i = 0; i < count; i++)
            for (enum trait t = 0; t < TRAIT_COUNT; t++)
                shared[i] += str_equal(rules_trait(some[i], t), rules_trait(some[best], t));
    }
}

/* Each stage starts at a different position in the roster, so that the stages get different nodes of a large roster.
 * Returns false if there were more candidates than slots. */
static bool fill_stage(const struct question *q, size_t index, const struct envelope_stage *sealed,
                       struct member_pool_stage *to)
{
    const struct roster *all = q->context->roster;
    const struct policy_stage *stage = &q->template->stages[index];
    const struct roster_node *some[NODES_MAX];
    size_t count = 0;
    to->need = sealed != NULL ? sealed->need : stage->need;

    for (size_t i = 0; i < all->count && count < NODES_MAX; i++) {
        const struct roster_node *n = &all->nodes[(i + index * all->count / q->template->stage_count) % all->count];
        bool is_admitted = (sealed != NULL && q->is_alone) || rules_filters(stage, n, NULL) == 0;
        bool may_serve = (n->roles & NODE_HSM) != 0 && is_admitted && is_available(q, n);
        if (may_serve && (sealed == NULL || members_include(sealed, n->name)))
            some[count++] = n;
    }

    take_varied(some, count, to);
    return count <= SLOT_MAX;
}

static enum audit_level audit_of(const struct policy_template *t)
{
    return audit_levels_strongest(audit_levels_of(t->stages, t->stage_count));
}

static bool uses_majority(const struct policy_template *t)
{
    return audit_levels_have(audit_levels_of(t->stages, t->stage_count), AUDIT_MAJORITY);
}

/* In a larger network each node has its own committee of mirrors, which only lint_majority.c analyses. */
static bool can_confirm(const struct question *q, enum audit_level level)
{
    const struct roster *all = q->context->roster;
    struct tolerance l = {.margin = 0};
    const size_t mirrors = members_count_nodes(all, NODE_MIRROR);
    size_t available = 0;
    for (const struct roster_node *n = all->nodes; n < all->nodes + all->count; n++)
        available += (n->roles & NODE_MIRROR) != 0 && is_available(q, n);

    if (mirrors > COMMITTEE_MAX + 1)
        return true;
    /* A node does not mirror itself. */
    tolerance_add_mirrors(&l, level, mirrors - (mirrors > 0), available - (available > 0));
    return l.margin >= 0;
}

static struct policy_template without_rules(const struct policy_template *t, struct policy_stage stages_copy[STAGE_MAX])
{
    for (size_t i = 0; i < t->stage_count; i++)
        stages_copy[i] = (struct policy_stage){.need = t->stages[i].need};
    return (struct policy_template){.stages = stages_copy, .stage_count = t->stage_count};
}

/* If sharing is NULL, considers any envelope that could be sealed. Sets *ret_tight if a stage has no spare member. */
static enum answer has_lineup(const struct question *q, const struct envelope_sharing *sharing, bool *ret_tight)
{
    static const struct needs none;
    struct policy_stage stages_copy[STAGE_MAX];
    struct policy_template bare = without_rules(q->template, stages_copy);
    struct member_pool pool = {.template = q->ignores_rules ? &bare : q->template, .stage_count = bare.stage_count};
    struct member_candidates offers[STAGE_MAX] = {{.count = 0}};
    struct member_set found;
    size_t needed = 0, available = 0;
    bool is_whole = true;

    for (size_t i = 0; i < pool.stage_count; i++) {
        is_whole &= fill_stage(q, i, sharing != NULL ? &sharing->stages[i] : NULL, &pool.stages[i]);
        if (pool.stages[i].count < pool.stages[i].need)
            return ANSWER_NO;
        for (; offers[i].count < pool.stages[i].count; offers[i].count++)
            offers[i].member[offers[i].count] = (uint8_t)offers[i].count;
        *ret_tight |= pool.stages[i].count == pool.stages[i].need;
        needed += pool.stages[i].need;
    }

    for (size_t i = 0; i < q->context->roster->count; i++)
        available +=
            (q->context->roster->nodes[i].roles & NODE_HSM) != 0 && is_available(q, &q->context->roster->nodes[i]);
    if (available < needed)
        return ANSWER_NO;

    int rc = member_set_find(&pool, offers, &none, &found, NULL);
    if (rc == 0)
        return ANSWER_YES;
    return rc == ERR_UNAVAILABLE && is_whole ? ANSWER_NO : ANSWER_UNKNOWN;
}

bool lint_can_walk(const struct policy_context *s, const struct policy_template *t,
                   const struct envelope_sharing *sharing)
{
    return has_lineup(&(struct question){s, t, {BY_NAME, ""}, false, false}, sharing, &(bool){false}) != ANSWER_NO;
}

struct visit_stats {             /* over the envelopes that are sealed for the template, or the one that could be */
    size_t count[3];             /* by enum answer */
    struct description which[3]; /* the first few of each */
    bool is_tight, is_sealed;
};

static struct visit_stats evaluate(const struct question *q)
{
    struct visit_stats t = {.is_tight = false};
    size_t named[3] = {0};
    for (size_t i = 0; i < q->context->group_count; i++) {
        const struct document *d = q->context->groups[i].envelope;
        const struct envelope_sharing *sharing = envelope_sharing(&d->envelope, q->template->name);
        if (sharing == NULL || sharing->stage_count != q->template->stage_count)
            continue;
        enum answer a = has_lineup(q, sharing, &t.is_tight);
        t.count[a] += q->context->groups[i].count;

        if (named[a] < 3) {
            if (d->envelope.secret_name[0] != '\0')
                description_add(&t.which[a], ", ", "secret %s", d->envelope.secret_name);
            else
                description_add(&t.which[a], ", ", "envelope %s (%s)", d->name, d->envelope.operation);
            named[a]++;
        }
        t.is_sealed = true;
    }

    for (size_t a = 0; a < 3; a++)
        if (t.count[a] > named[a])
            description_add(&t.which[a], " ", "and %zu more", t.count[a] - named[a]);
    if (!t.is_sealed)
        t.count[has_lineup(q, NULL, &t.is_tight)]++;
    return t;
}

/* Returns false if the group cannot open anything alone. */
static bool report_alone(struct question q, struct diagnostics *r)
{
    const char *kind = kind_of(q.node_group), *name = q.node_group.value;
    q.is_alone = q.ignores_rules = true;
    struct visit_stats t = evaluate(&q);

    /* `secret put` and repairs follow the rules when they choose members. */
    q.ignores_rules = false;
    if (t.count[ANSWER_YES] > 0 && !t.is_sealed && evaluate(&q).count[ANSWER_NO] > 0) {
        diagnostics_note(r, TOPIC_ALONE, "by-hand", name,
                         "%s %s, but only if an owner chooses a secret's members by hand, against the diversity rules",
                         kind, name);
        return true;
    }

    r->cause = t.count[ANSWER_YES] > 0 ? LINT_SHARES : LINT_OTHER;
    if (t.count[ANSWER_YES] > 0 && t.is_sealed)
        diagnostics_warn(r, TOPIC_ALONE, kind, name, "%s %s holds enough shares of every stage of %s", kind, name,
                         t.which[ANSWER_YES].text);
    else if (t.count[ANSWER_YES] > 0)
        diagnostics_warn(r, TOPIC_ALONE, kind, name,
                         "%s %s could hold enough shares of every stage, depending on a secret's members", kind, name);
    else if (t.count[ANSWER_UNKNOWN] > 0)
        diagnostics_warn(r, TOPIC_ALONE, "unknown", name, "cannot tell for %s %s: there are too many combinations",
                         kind, name);
    r->cause = LINT_OTHER;
    return t.count[ANSWER_YES] + t.count[ANSWER_UNKNOWN] > 0;
}

/* Returns false if the loss of the group is tolerated. */
static bool report_loss(const struct question *q, bool *ret_tight, struct diagnostics *r)
{
    const char *kind = kind_of(q->node_group), *name = q->node_group.value;
    struct visit_stats t = evaluate(q);
    *ret_tight = t.is_tight && t.is_sealed;

    if (t.count[ANSWER_NO] > 0) {
        r->cause = LINT_MEMBERS;
        diagnostics_warn(r, TOPIC_FAILURE, kind, name, "without %s %s too few members are left for %s", kind, name,
                         t.is_sealed ? t.which[ANSWER_NO].text : "any secret");
    } else if (!can_confirm(q, audit_of(q->template))) {
        r->cause = LINT_MIRRORS;
        diagnostics_warn(r, TOPIC_FAILURE, kind, name, "without %s %s too few mirrors are left to confirm an entry%s",
                         kind, name, can_confirm(q, AUDIT_MAJORITY) ? "; enough are left for audit: majority" : "");
    } else if (t.count[ANSWER_UNKNOWN] > 0) {
        diagnostics_warn(r, TOPIC_FAILURE, "unknown", name, "cannot tell for %s %s: there are too many combinations",
                         kind, name);
    } else {
        return false;
    }
    r->cause = LINT_OTHER;
    return true;
}

static bool is_first_with(const struct roster *all, size_t index, unsigned by)
{
    for (size_t i = 0; i < index; i++)
        if ((all->nodes[i].roles & NODE_HSM) != 0 &&
            str_equal(value_of(&all->nodes[i], by), value_of(&all->nodes[index], by)))
            return false;
    return (all->nodes[index].roles & NODE_HSM) != 0;
}

static void report_lost_nodes(const struct description groups[3], bool is_sealed, struct diagnostics *r)
{
    if (groups[0].text[0] != '\0')
        diagnostics_note(r, TOPIC_LOST, "shuts", "", "%s: some secrets may not open, see above", groups[0].text);
    if (groups[1].text[0] != '\0')
        diagnostics_note(r, TOPIC_LOST, "tight", "", "%s: every secret opens, but a stage has no spare member",
                         groups[1].text);
    if (groups[2].text[0] != '\0')
        diagnostics_note(r, TOPIC_LOST, "spare", "", "%s: other members take over%s", groups[2].text,
                         is_sealed ? "" : ", if the secret has spare members");
}

static void report_template(const struct policy_context *s, const struct policy_template *t, struct diagnostics *r)
{
    struct question q = {s, t, {BY_NAME, ""}, false, false};
    struct description lost[3] = {{""}, {""}, {""}};
    bool has_alone = false, has_failure = false;
    struct visit_stats now = evaluate(&q);
    bool is_blocked = now.count[ANSWER_NO] > 0 || !can_confirm(&q, audit_of(t));

    if (now.count[ANSWER_NO] > 0)
        diagnostics_warn(r, TOPIC_FAILURE, "shut", "", "even with no node lost there are too few members for %s",
                         now.is_sealed ? now.which[ANSWER_NO].text : "any secret");
    else if (is_blocked)
        diagnostics_warn(r, TOPIC_FAILURE, "shut", "",
                         "even with no node lost there are too few mirrors to confirm an entry");

    for (unsigned by = 0; by <= BY_NAME; by++) {
        for (size_t i = 0; i < s->roster->count; i++) {
            bool is_tight = false;
            if (!is_first_with(s->roster, i, by))
                continue;
            q.node_group = (struct node_group){by, value_of(&s->roster->nodes[i], by)};
            has_alone |= report_alone(q, r);
            bool blocks = is_blocked || report_loss(&q, &is_tight, r);
            has_failure |= blocks;
            if (by == BY_NAME)
                description_add(&lost[blocks ? 0 : is_tight ? 1 : 2], ", ", "%s", q.node_group.value);
        }
    }

    has_failure |= uses_majority(t) && lint_majority_committees(s->roster, r);
    if (!has_alone)
        diagnostics_note(r, TOPIC_ALONE, "none", "",
                         "no single node, operator, region or vendor has enough of the present members");
    if (!has_failure)
        diagnostics_note(r, TOPIC_FAILURE, "none", "", "no single node, operator, region or vendor");
    report_lost_nodes(lost, now.is_sealed, r);
}

/* Without a roster, only the stages' lists of allowed names exclude a group. */
static void report_filters(const struct policy_template *t, enum trait trait, struct diagnostics *r)
{
    const char *kind = trait_name(trait);
    size_t first = 0;
    while (first < t->stage_count && precheck_filter(&t->stages[first], trait).count == 0)
        first++;
    if (first == t->stage_count) {
        diagnostics_note(r, TOPIC_ALONE, kind, "", "any %s that has enough of a secret's members in every stage", kind);
        return;
    }

    struct trait_filter some = precheck_filter(&t->stages[first], trait);
    for (size_t i = 0; i < some.count; i++) {
        bool is_everywhere = true;
        for (size_t j = 0; j < t->stage_count; j++)
            is_everywhere &= precheck_filter_allows(precheck_filter(&t->stages[j], trait), some.names[i]);
        if (is_everywhere)
            diagnostics_note(r, TOPIC_ALONE, kind, some.names[i], "%s %s, which every stage allows", kind,
                             some.names[i]);
    }
}

static void report_attestations(const struct policy_context *s, struct diagnostics *r)
{
    const struct policy *p = &s->policy->policy;
    struct description lacking = {""};
    bool is_required = false;
    for (size_t i = 0; i < p->stage_count; i++)
        is_required |= p->stages[i].hsm_keys == HSM_KEYS_ATTESTED;
    if (!is_required)
        return;

    if (s->roster != NULL)
        for (size_t i = 0; i < s->roster->count; i++)
            if ((s->roster->nodes[i].roles & NODE_HSM) != 0 && !roster_attestation_exists(&s->roster->nodes[i]))
                description_add(&lacking, ", ", "%s", s->roster->nodes[i].name);

    if (lacking.text[0] != '\0')
        diagnostics_note(r, TOPIC_FAILURE, "unattested", "",
                         "these nodes have no key attestation, and cannot serve where the policy requires one: %s",
                         lacking.text);

    for (size_t at = 0; at < p->hsm_roots.len; at += HASH_LEN) {
        const struct value_text root = hex_text(BYTES(p->hsm_roots.p + at, HASH_LEN));
        diagnostics_note(r, TOPIC_ALONE, "hsm-root", root.text,
                         "the holder of the root %s in hsm_roots can attest keys that are in no HSM", root.text);
    }
}

void lint_nodes(const struct policy_context *s, struct diagnostics *r)
{
    const struct policy *p = &s->policy->policy;
    for (r->template = p->templates; r->template <p->templates + p->template_count; r->template ++) {
        if (s->roster != NULL)
            report_template(s, r->template, r);
        if (uses_majority(r->template))
            lint_majority_liars(s->roster, r);
        if (s->roster == NULL)
            for (enum trait trait = 0; trait < TRAIT_COUNT; trait++)
                report_filters(r->template, trait, r);
    }

    r->template = NULL;
    report_attestations(s, r);
    policy_context_warn_unchecked(s, TOPIC_FAILURE, r);

    if (s->roster != NULL && s->envelope_count == 0) {
        const struct document roster = {.roster = *s->roster};
        const struct tolerance l = members_tolerance((struct members_request){s->policy, .roster = &roster});
        if (l.margin == 0)
            diagnostics_warn(r, TOPIC_LOST, "no-spare", "",
                             "whichever members a secret has, the loss of one node can block it: %s", l.why);
    }
}
