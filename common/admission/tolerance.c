/* tolerance: counts the members beyond each stage's need, and the mirrors beyond a quorum. */
#include "common/admission/tolerance.h"
#include "common/admission/rules.h"
#include "common/documents/audit_levels.h"
#include "common/walk/committee.h"
#include <stdarg.h>
#include <stdio.h>

__attribute__((format(printf, 3, 4))) static void limit(struct tolerance *tolerance, int margin, const char *format,
                                                        ...)
{
    va_list ap;
    if (tolerance->why[0] != '\0' && tolerance->margin <= margin)
        return;

    tolerance->margin = margin;
    va_start(ap, format);
    (void)vsnprintf(tolerance->why, sizeof(tolerance->why), format, ap);
    va_end(ap);
}

enum audit_level tolerance_audit_level(const struct document *policy)
{
    return audit_levels_strongest(audit_levels_of_policy(policy));
}

void tolerance_add_mirrors(struct tolerance *tolerance, enum audit_level level, size_t mirrors, size_t reachable)
{
    if (level == AUDIT_LOCAL)
        return;
    unsigned quorum = mirrors > 0 ? committee_quorum_for(level, mirrors) : 1;
    limit(tolerance, (int)reachable - (int)quorum, "a confirmed entry needs %u of its node's mirrors and has %zu",
          quorum, reachable);
}

static void limit_by_template(struct tolerance *tolerance, const struct policy_template *t, const struct roster *r)
{
    int nodes = 0, needed = 0;
    for (size_t i = 0; i < r->count; i++)
        nodes += (r->nodes[i].roles & NODE_HSM) != 0;

    for (const struct policy_stage *s = t->stages; s < t->stages + t->stage_count; s++) {
        int admitted = 0;
        for (size_t i = 0; i < r->count && admitted < SLOT_MAX; i++)
            admitted += (r->nodes[i].roles & NODE_HSM) != 0 && rules_filters(s, &r->nodes[i], NULL) == 0;
        limit(tolerance, admitted - (int)s->need, "stage %s needs %u of the %d nodes that it admits", s->name, s->need,
              admitted);
        needed += (int)s->need;
    }

    /* A node serves only one stage, and all failures may hit the same stage. */
    int spare = nodes - needed;
    limit(tolerance, spare > 0 && t->stage_count > 0 ? spare / (int)t->stage_count : spare,
          "its stages need %d of %d nodes, and each stage needs its own spares", needed, nodes);
}

void tolerance_add_policy(struct tolerance *tolerance, const struct document *policy, const struct document *roster)
{
    const struct roster *r = &roster->roster;
    size_t mirrors = 0;
    for (size_t i = 0; i < r->count; i++)
        mirrors += (r->nodes[i].roles & NODE_MIRROR) != 0;
    mirrors = mirrors > COMMITTEE_MAX ? COMMITTEE_MAX : mirrors - (mirrors > 0); /* a node does not mirror itself */
    tolerance_add_mirrors(tolerance, tolerance_audit_level(policy), mirrors, mirrors);

    for (size_t i = 0; i < policy->policy.template_count; i++) /* an envelope may allow only one of them */
        limit_by_template(tolerance, &policy->policy.templates[i], r);
}

int tolerance_of_stage(unsigned need, int available, int unverified)
{
    int spare = available - (int)need;
    if (spare <= 0)
        return spare;
    return spare > unverified ? spare - unverified : 0;
}

/* In the worst case, the nodes that share the most frequent values are the last to fail. */
static int spares_for_trait(const struct roster_node *const *nodes, size_t count, enum trait trait, unsigned minimum)
{
    int groups_of_size[SLOT_MAX + 1] = {0}, groups = 0;
    for (size_t i = 0; i < count; i++) {
        size_t size = 0;
        bool is_first = true;
        for (size_t k = 0; k < count; k++) {
            const bool is_same = str_equal(rules_trait(nodes[i], trait), rules_trait(nodes[k], trait));
            size += is_same;
            is_first &= !is_same || k >= i;
        }
        groups_of_size[size] += is_first;
        groups += is_first;
    }
    if (groups < (int)minimum)
        return groups - (int)minimum;

    int failures = 0;
    for (int size = 1; groups >= (int)minimum; size++)
        for (; groups_of_size[size] > 0 && groups >= (int)minimum; groups_of_size[size]--, groups--)
            failures += size;
    return failures - 1;
}

void tolerance_add_diversity(struct tolerance *tolerance, const struct policy_template *t, size_t stage, unsigned need,
                             const struct roster_node *const *nodes, size_t count)
{
    for (enum trait trait = 0; t != NULL && stage < t->stage_count && trait < TRAIT_COUNT; trait++) {
        const unsigned minimum = (t->distinct & 1u << trait) != 0 ? need : rules_min_distinct(&t->stages[stage], trait);
        if (minimum > 1)
            limit(tolerance, spares_for_trait(nodes, count, trait, minimum),
                  "stage %s needs members of %u different %ss, and some have the same one", t->stages[stage].name,
                  minimum, trait_name(trait));
    }
}

static void add_stage(struct tolerance *tolerance, const struct chain_world *w, const struct envelope_sharing *sharing,
                      size_t stage, bool (*is_available)(const void *arg, const char *node), const void *arg)
{
    const struct envelope_stage *s = &sharing->stages[stage];
    const struct roster_node *nodes[SLOT_MAX];
    size_t listed = 0;
    int reachable = 0, unverified = 0;
    for (size_t i = 0; i < s->count; i++) {
        if (!is_available(arg, s->members[i].node))
            continue;
        reachable++;
        unverified += s->members[i].is_unverified;
        nodes[listed] = w->roster != NULL ? roster_find(w->roster, bytes_str(s->members[i].node)) : NULL;
        listed += nodes[listed] != NULL;
    }

    limit(tolerance, tolerance_of_stage(s->need, reachable, unverified),
          "stage %s of %s needs %u of its members and has %d%s", s->name, w->envelope->envelope.operation, s->need,
          reachable, unverified > 0 ? TOLERANCE_UNVERIFIED : "");
    if (w->policy != NULL && w->roster != NULL)
        tolerance_add_diversity(tolerance, policy_template(&w->policy->policy, sharing->template), stage, s->need,
                                nodes, listed);
}

void tolerance_add_envelope(struct tolerance *tolerance, const struct chain_world *w,
                            bool (*is_available)(const void *arg, const char *node), const void *arg)
{
    const struct envelope *e = &w->envelope->envelope;
    struct tolerance best = {.margin = 0};
    for (size_t k = 0; k < e->sharing_count; k++) { /* one usable template is enough */
        struct tolerance own = {.margin = 0};
        for (size_t stage = 0; stage < e->sharings[k].stage_count; stage++)
            add_stage(&own, w, &e->sharings[k], stage, is_available, arg);

        if (k == 0 || own.margin > best.margin)
            best = own;
    }

    limit(tolerance, best.margin, "%s", best.why);
}
