/* recovery_findings: a key is identified by its value, because its name is only a label. */
#include "orchestrator/admin/analysis/recovery_findings.h"
#include "common/documents/recovery.h"
#include "orchestrator/cli/description.h"
#include <string.h>

#define BYPASS "without any node: no stage checks that, no log records it, and no revocation or withdrawal stops it"

static struct description names_of(const struct policy_recovery *all)
{
    struct description names = {""};
    for (size_t i = 0; i < all->count; i++)
        description_add(&names, ", ", "%s", all->keys[i].name);
    return names;
}

void recovery_findings_lint(const struct policy *p, struct diagnostics *r)
{
    const struct policy_recovery *all = &p->recovery;
    if (all->need == 1)
        for (size_t i = 0; i < all->count; i++)
            diagnostics_warn(r, TOPIC_ALONE, "recovery", all->keys[i].name,
                             "the holder of recovery key %s, " BYPASS ". Raise the `need` of `recovery`",
                             all->keys[i].name);

    if (all->need > 1)
        diagnostics_note(r, TOPIC_ALONE, "recovery", "", "any %u of the recovery keys %s together, " BYPASS, all->need,
                         names_of(all).text);
    if (all->count > 0 && all->need == all->count)
        diagnostics_warn(r, TOPIC_FAILURE, "recovery", "", "recovery needs all of its keys: add one that may be lost");
}

static bool has_key(const struct policy_recovery *all, const struct recovery_key *key)
{
    for (size_t i = 0; i < all->count; i++)
        if (memcmp(all->keys[i].point, key->point, EC_POINT_LEN) == 0 && bytes_equal(all->keys[i].mlkem, key->mlkem))
            return true;
    return false;
}

void recovery_findings_diff(const struct policy *was, const struct policy *now, struct diagnostics *r)
{
    const struct policy_recovery *a = &was->recovery, *b = &now->recovery;
    if (a->count == 0 && b->count > 0)
        diagnostics_warn(r, TOPIC_WEAKER, "recovery", "",
                         "now lets any %u of the recovery keys %s open what is put from now on, " BYPASS, b->need,
                         names_of(b).text);
    else if (b->count > 0 && b->need < a->need)
        diagnostics_warn(r, TOPIC_WEAKER, "recovery-need", "", "recovery needs %u keys instead of %u", b->need,
                         a->need);
    else if (b->need > a->need)
        diagnostics_note(r, TOPIC_STRICTER, "recovery-need", "",
                         "recovery needs %u keys instead of %u, but only for what is put from now on", b->need,
                         a->need);

    if (a->count > 0)
        for (size_t i = 0; i < b->count; i++)
            if (!has_key(a, &b->keys[i]))
                diagnostics_warn(r, TOPIC_WEAKER, "recovery-key", b->keys[i].name,
                                 "now seals to a new recovery key named %s; compare it with its holder",
                                 b->keys[i].name);
    for (size_t i = 0; i < a->count; i++)
        if (!has_key(b, &a->keys[i]))
            diagnostics_note(r, TOPIC_STRICTER, "recovery-key", a->keys[i].name,
                             "no longer seals to the recovery key %s, which keeps its shares of earlier envelopes",
                             a->keys[i].name);

    if (a->count == 0 && b->count > 0)
        diagnostics_note(r, TOPIC_CHANGED, "recovery", "",
                         "existing secrets can be recovered only after their owners put or reseal them");
}

void recovery_findings_envelopes(const struct policy_context *s, struct diagnostics *r)
{
    for (size_t i = 0; i < s->group_count; i++) {
        const struct document *d = s->groups[i].envelope;
        const enum recovery_state state = recovery_state_of(&d->envelope, &s->policy->policy);
        const struct description who = policy_context_name_group(&s->groups[i], true);

        if (state == RECOVERY_MISSING)
            diagnostics_warn(r, TOPIC_ENVELOPES, "recovery-missing", d->name,
                             "%s cannot be recovered until its owner stores or reseals it", who.text);
        if (state == RECOVERY_OUTDATED)
            diagnostics_warn(r, TOPIC_ENVELOPES, "recovery-outdated", d->name,
                             "%s is sealed to other recovery keys than the policy names: put or reseal it", who.text);
    }
}
