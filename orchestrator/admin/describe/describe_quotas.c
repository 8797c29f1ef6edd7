/* describe_quotas: says where a quota allows more openings, although its `count` stays. Each node counts alone. */
#include "common/base/minmax.h"
#include "common/factors/leaves.h"
#include "common/factors/quota.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include <inttypes.h>

static uint64_t count_hsms(const struct change *c, size_t phases)
{
    return members_count_nodes(&change_roster(c, phases)->roster, NODE_HSM);
}

/* Returns the most openings that the quotas which count like `kind` allow, or UINT64_MAX. */
static uint64_t count_openings(const struct policy_template *t, const struct quota_terms *kind, uint64_t hsm_count)
{
    uint64_t most = UINT64_MAX;
    for (const struct policy_stage *s = t->stages; s < t->stages + t->stage_count; s++) {
        const struct factor *leaves[FACTOR_LEAVES_MAX];
        for (size_t i = factors_leaves(&s->factors, leaves); i-- > 0;) {
            const struct quota_terms *q = quota_of(leaves[i]);
            if (q != NULL && q->per == kind->per && q->window_ms == kind->window_ms)
                most = min_u64(most, q->count * hsm_count / s->need);
        }
    }
    return most;
}

static const struct quota_terms *find_quota(const struct policy_template *t)
{
    for (const struct policy_stage *s = t->stages; s < t->stages + t->stage_count; s++) {
        const struct factor *leaves[FACTOR_LEAVES_MAX];
        for (size_t i = factors_leaves(&s->factors, leaves); i-- > 0;)
            if (quota_of(leaves[i]) != NULL)
                return quota_of(leaves[i]);
    }
    return NULL;
}

static void compare_quotas(const struct change *c, const struct document *before, const struct document *next,
                           struct change_words *w)
{
    for (size_t i = 0; i < min_size(before->policy.template_count, next->policy.template_count); i++) {
        const struct quota_terms *kind = find_quota(&next->policy.templates[i]);
        if (kind == NULL)
            continue;

        const uint64_t hsm_count = count_hsms(c, c->phase_count);
        const uint64_t was = count_openings(&before->policy.templates[i], kind, count_hsms(c, 0));
        const uint64_t is = count_openings(&next->policy.templates[i], kind, hsm_count);
        if (is > was)
            change_words_add(
                w, WORDS_WEAKER,
                "The quota of policy %s allows up to %" PRIu64 " openings instead of %" PRIu64 ", because each of "
                "%" PRIu64 " HSM nodes counts alone. To keep the limit, lower its `count` in the policy's file.",
                next->name, is, was, hsm_count);
    }
}

/* Returns the policy that `add --fit` makes from this one, which has other stages and the same quota, or NULL. */
static const struct document *find_fitted(const struct change *c, const struct document *before,
                                          const struct document *next)
{
    const struct policy_prefix claim = policy_prefix_of(next);
    if (!claim.is_old || policy_prefix_of(before).is_old)
        return NULL;

    for (const struct change_document *d = c->documents; d < c->documents + c->document_count; d++)
        if (d->before == NULL && d->next->type == DOCUMENT_POLICY &&
            str_equal(policy_prefix_of(d->next).text, claim.text))
            return d->next;
    return NULL;
}

void describe_quotas(const struct change *c, const struct shelf *live, struct change_words *w)
{
    const struct status *status = &c->base_status->status;
    const bool adds_hsms = count_hsms(c, c->phase_count) > count_hsms(c, 0);
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++) {
        const struct document *before = describe_find_policy(c->base, live, e);
        if (before == NULL)
            continue;

        const struct document *next = change_find(c, c->phase_count, DOCUMENT_POLICY, e->name);
        const struct document *fitted = find_fitted(c, before, next);
        if (adds_hsms)
            compare_quotas(c, before, next != NULL ? next : before, w);
        if (fitted != NULL)
            compare_quotas(c, before, fitted, w);
    }
}
