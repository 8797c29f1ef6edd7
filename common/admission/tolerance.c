/* tolerance: members beyond a stage's need, and mirrors beyond a quorum. */
#include "common/admission/tolerance.h"
#include "common/admission/rules.h"
#include "common/walk/committee.h"
#include <stdarg.h>
#include <stdio.h>

__attribute__((format(printf, 3, 4))) static void limit(struct tolerance *l, int bears, const char *format, ...)
{
    va_list ap;
    if (l->why[0] != '\0' && l->bears <= bears)
        return;
    l->bears = bears;
    va_start(ap, format);
    (void)vsnprintf(l->why, sizeof(l->why), format, ap);
    va_end(ap);
}

bool tolerance_depends_on_mirrors(const struct document *policy)
{
    for (size_t i = 0; i < policy->policy.stage_count; i++)
        if (policy->policy.stages[i].audit == AUDIT_CONFIRMED)
            return true;
    return false;
}

void tolerance_add_mirrors(struct tolerance *l, size_t mirrors, size_t there)
{
    unsigned quorum = mirrors > 0 ? committee_quorum(mirrors) : 1;
    limit(l, (int)there - (int)quorum, "a confirmed entry needs %u of its node's mirrors and has %zu", quorum, there);
}

static void limit_by_template(struct tolerance *l, const struct policy_template *t, const struct roster *r)
{
    int nodes = 0, needed = 0;
    for (size_t i = 0; i < r->count; i++)
        nodes += (r->nodes[i].roles & NODE_HSM) != 0;
    for (const struct policy_stage *s = t->stages; s < t->stages + t->stage_count; s++) {
        int admitted = 0;
        for (size_t i = 0; i < r->count && admitted < SLOT_MAX; i++)
            admitted += (r->nodes[i].roles & NODE_HSM) != 0 && rules_filters(s, &r->nodes[i], NULL) == 0;
        limit(l, admitted - (int)s->need, "stage %s needs %u of the %d nodes that it admits", s->name, s->need,
              admitted);
        needed += (int)s->need;
    }
    /* A node serves one stage, and all losses may hit the same. */
    int spare = nodes - needed;
    limit(l, spare > 0 && t->stage_count > 0 ? spare / (int)t->stage_count : spare,
          "its stages need %d of %d nodes, and each has spares of its own", needed, nodes);
}

void tolerance_add_policy(struct tolerance *l, const struct document *policy, const struct document *roster)
{
    const struct roster *r = &roster->roster;
    size_t mirrors = 0;
    for (size_t i = 0; i < r->count; i++)
        mirrors += (r->nodes[i].roles & NODE_MIRROR) != 0;
    mirrors = mirrors > COMMITTEE_MAX ? COMMITTEE_MAX : mirrors - (mirrors > 0); /* nobody mirrors itself */
    if (tolerance_depends_on_mirrors(policy))
        tolerance_add_mirrors(l, mirrors, mirrors);
    for (size_t i = 0; i < policy->policy.template_count; i++) /* any may be all that an envelope allows */
        limit_by_template(l, &policy->policy.templates[i], r);
}

void tolerance_add_envelope(struct tolerance *l, const struct document *envelope,
                            bool (*is_there)(const void *arg, const char *node), const void *arg)
{
    const struct envelope *e = &envelope->envelope;
    struct tolerance best = {.bears = 0};
    for (size_t k = 0; k < e->sharing_count; k++) { /* one is enough */
        const struct envelope_sharing *sharing = &e->sharings[k];
        struct tolerance own = {.bears = 0};
        for (const struct envelope_stage *s = sharing->stages; s < sharing->stages + sharing->stage_count; s++) {
            int there = 0;
            for (size_t i = 0; i < s->count; i++)
                there += is_there(arg, s->members[i].node);
            limit(&own, there - (int)s->need, "stage %s of %s needs %u of its members and has %d", s->name,
                  e->operation, s->need, there);
        }
        if (k == 0 || own.bears > best.bears)
            best = own;
    }
    limit(l, best.bears, "%s", best.why);
}
