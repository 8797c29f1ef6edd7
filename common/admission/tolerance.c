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

void tolerance_add_envelope(struct tolerance *tolerance, const struct document *envelope,
                            bool (*is_available)(const void *arg, const char *node), const void *arg)
{
    const struct envelope *e = &envelope->envelope;
    struct tolerance best = {.margin = 0};
    for (size_t k = 0; k < e->sharing_count; k++) { /* one usable template is enough */
        const struct envelope_sharing *sharing = &e->sharings[k];
        struct tolerance own = {.margin = 0};
        for (const struct envelope_stage *s = sharing->stages; s < sharing->stages + sharing->stage_count; s++) {
            int reachable = 0, unverified = 0;
            for (size_t i = 0; i < s->count; i++) {
                bool is_there = is_available(arg, s->members[i].node);
                reachable += is_there;
                unverified += is_there && s->members[i].is_unverified;
            }

            limit(&own, tolerance_of_stage(s->need, reachable, unverified),
                  "stage %s of %s needs %u of its members and has %d%s", s->name, e->operation, s->need, reachable,
                  unverified > 0 ? TOLERANCE_UNVERIFIED : "");
        }

        if (k == 0 || own.margin > best.margin)
            best = own;
    }

    limit(tolerance, best.margin, "%s", best.why);
}
