/* weaker: starts from the differences for which a put needs --earlier, and drops those that are surely stricter. */
#include "orchestrator/admin/commands/secret/weaker.h"
#include "common/admission/impact.h"
#include "orchestrator/admin/analysis/diff.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/secret/closed.h"
#include "orchestrator/admin/commands/secret/protection.h"
#include "orchestrator/admin/versions/versions_rules.h"
#include <stdlib.h>

static void ignore_difference(void *, bool, struct bytes)
{
}

bool weaker_policy_can_be(const struct shelf *shelf, const char *policy, const char *other)
{
    const struct document *is = shelf_policy_in_force(shelf, bytes_str(policy));
    const struct document *was = shelf_policy_in_force(shelf, bytes_str(other));
    if (is == NULL || was == NULL)
        return true;

    /* The comparison would call another name a difference of unknown effect. */
    struct document renamed = *is;
    WORDS_COPY(renamed.name, was->name);
    WORDS_COPY(renamed.policy.name, was->name);
    bool is_weaker = true;
    return diff_each(was, &renamed, true, ignore_difference, NULL, &is_weaker, NULL) != 0 || is_weaker;
}

static unsigned find_differences(const struct shelf *shelf, const struct document *d, const struct document *current)
{
    const struct envelope *e = &d->envelope, *now = &current->envelope;
    unsigned differences = versions_rules_compare(d, versions_rules_of(current));
    if ((differences & VERSIONS_OTHER_POLICY) != 0 && !weaker_policy_can_be(shelf, e->policy_name, now->policy_name))
        differences &= ~VERSIONS_OTHER_POLICY;
    if (envelope_sharing(now, e->sharings[0].template) != NULL)
        differences &= ~VERSIONS_OTHER_WEAKEST;
    return differences;
}

static bool is_open(const struct survey *s, const struct remote_secret *secret, const struct weaker_version *v)
{
    if (v->policy == NULL || v->envelope->expires_ms <= s->now_ms)
        return false;
    return !secret_state_is_closed(&secret->state, secret_version_of(v->envelope)) &&
           !prefix_policies_is_halted(s->status, v->policy->name);
}

static bool has_enough_members(const struct survey *s, const struct weaker_version *v)
{
    const struct impact_state all_work = {s->roster, s->status, NULL};
    return s->status == NULL || impact_opens(&all_work, v->policy, v->envelope, &(struct err){}) == 0;
}

struct weaker_versions weaker_find(const struct survey *s, const struct remote_secret *secret)
{
    const struct shelf *shelf = s->remote->shelf;
    const struct document *current = secret->current;
    const struct document *policy = shelf_policy_in_force(shelf, bytes_str(current->envelope.policy_name));

    struct weaker_versions all = {.at = alloc_zeroed(secret->count, sizeof(*all.at))};
    for (size_t i = 0; i < secret->count; i++) {
        struct document *d = secret->envelopes[i];
        const bool is_renewed = i > 0 && secret->envelopes[i - 1]->version == d->version;
        struct weaker_version v = {d, .policy = shelf_policy_in_force(shelf, bytes_str(d->envelope.policy_name))};
        if (is_renewed || d->version == current->version || !is_open(s, secret, &v))
            continue;

        v.differences = find_differences(shelf, d, current);
        v.has_weaker_checks = protection_is_weaker(s, d, &v.policy->policy, current, &policy->policy);
        if ((v.differences != 0 || v.has_weaker_checks) && has_enough_members(s, &v))
            all.at[all.count++] = v;
    }
    return all;
}

void weaker_done(struct weaker_versions *all)
{
    free(all->at);
    *all = (struct weaker_versions){};
}

bool weaker_is_alike(const struct weaker_version *a, const struct weaker_version *b)
{
    const bool has_same_end = versions_rules_of(a->envelope).end_ms == versions_rules_of(b->envelope).end_ms;
    if (a->differences != b->differences || a->has_weaker_checks != b->has_weaker_checks)
        return false;
    return (has_same_end || (a->differences & VERSIONS_LATER_END) == 0) &&
           closed_is_alike(&a->envelope->envelope, &b->envelope->envelope);
}
