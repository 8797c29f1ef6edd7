/* survey_fitting: asks policy_fit as `add --fit` would, so that it advises that command only where it works. */
#include "orchestrator/admin/commands/status/survey_fitting.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/analysis/access_findings.h"
#include "orchestrator/admin/analysis/policy_fit.h"
#include "orchestrator/admin/commands/status/findings.h"
#include <string.h>

#define PREFIXES_MAX 16u /* in one command, so that the finding stays readable and the change within its limits */

struct prefixes {
    struct description list; /* as --fit takes it */
    size_t count, left_count;
};

static void add_prefix(struct prefixes *p, const char *prefix)
{
    if (p->count == PREFIXES_MAX || strlen(p->list.text) + strlen(prefix) + 8 > sizeof(p->list.text)) {
        p->left_count++;
        return;
    }
    description_add(&p->list, ",", "%s", prefix[0] != '\0' ? prefix : "''");
    p->count++;
}

/* Has one person enough shares of a stored secret, or of the next one? */
bool survey_fitting_lets_one_read(const struct survey *s, const struct document *policy)
{
    CLEANUP(access_close) struct access a;
    struct access_findings found = {.count = 0};
    struct err ignored = {.code = 0};
    if (access_open(&s->network, policy, &a, &ignored) != 0)
        return true;

    access_findings_add_policy(&found, &a);
    for (const struct survey_secret *secret = s->secrets; secret != NULL && secret < s->secrets + s->secret_count;
         secret++)
        if (secret->policy == policy && secret->first_alike == secret)
            (void)!access_findings_add_secret(&found, &a, secret->envelope, &secret->envelope->envelope, &ignored);

    for (size_t i = 0; i < found.count; i++)
        if (str_equal(found.at[i].way->code, "shares") || str_equal(found.at[i].way->code, "next-shares"))
            return true;
    return false;
}

static enum survey_state state_of(bool one_reads)
{
    return one_reads ? SURVEY_WARNING : SURVEY_OK;
}

static const char *consequence_of(bool one_reads)
{
    return one_reads ? ", and lets one person read secrets alone" : "";
}

static void advise_fitting(struct survey *s, const struct prefixes *p, bool one_reads, const struct policy_shape *best)
{
    struct description more = {""};
    if (p->left_count > 0)
        description_add(&more, "", " and of %zu more prefixes", p->left_count);

    if (p->count > 0)
        findings_add_with(s, (struct finding){.name = FINDING_POLICY_WEAK, .state = state_of(one_reads)},
                          "the policy of %s%s is weaker than the one that setup would write for today's nodes%s. Two "
                          "administrators and an owner each run `enfilade add --fit %s`, which keeps the workloads and "
                          "approvers%s",
                          p->list.text, more.text, consequence_of(one_reads), p->list.text,
                          best->survives_node ? "" : ". With so few nodes, new values then tolerate no node failure");
}

static void advise_shrinking(struct survey *s, const struct prefixes *p)
{
    if (p->count > 0)
        findings_add(s, FINDING_POLICY_NO_SPARE, NULL,
                     "the policy of %s%s needs so many of today's nodes that new values have no spare one. Two "
                     "administrators and an owner each run `enfilade add --fit %s`, after which they need fewer nodes",
                     p->list.text, p->left_count > 0 ? " and of more prefixes" : "", p->list.text);
}

static bool has_roster_change(const struct change_pending *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *c = changes->at[i].change;
        if (change_progress_can_be_applied(&changes->at[i].progress) && change_last_roster(c) != change_roster(c, 0))
            return true;
    }
    return false;
}

void survey_fitting_find(struct survey *s, const struct prefix_policies *policies)
{
    struct policy_shape best;
    if (s->is_development || s->network.root == NULL || has_roster_change(&s->changes) ||
        policy_fit_is_unsettled(s->roster, s->status) ||
        policy_shape_choose(s->roster, s->status, &best, &(struct err){0}) != 0)
        return;

    struct prefixes fitting[2] = {{.count = 0}}; /* the second has those that one person can read */
    struct prefixes outgrown = {.count = 0};
    for (size_t i = 0; i < policies->root->owner_count; i++) {
        const struct root_owner *o = &policies->root->owners[i];
        const struct document *own = prefix_policies_own(policies, o);
        const bool is_weaker = own != NULL && policy_fit_is_weaker(own, s->roster, &best);
        if (!is_weaker && (own == NULL || !policy_fit_is_outgrown(own, s->roster, s->status, &best)))
            continue;

        const bool one_reads = is_weaker && best.separates_operators && survey_fitting_lets_one_read(s, own);
        json_auto_t *rules = NULL;
        struct err why = {.code = 0};
        if (policy_fit_rules(own, s->roster, s->status, &best, &rules, &why) == 0)
            add_prefix(is_weaker ? &fitting[one_reads] : &outgrown, o->prefix);
        else if (is_weaker)
            findings_add_with(
                s,
                (struct finding){
                    .name = FINDING_POLICY_WEAK, .state = state_of(one_reads), .policy = own->name, .cause = why.text},
                "policy %s of %s* is weaker than the one that setup would write for today's nodes%s. No "
                "command can fit it, because %s, so write a new one (manual: Fit a policy to the network)",
                own->name, o->prefix, consequence_of(one_reads), why.text);
    }

    advise_fitting(s, &fitting[true], true, &best);
    advise_fitting(s, &fitting[false], false, &best);
    advise_shrinking(s, &outgrown);
}
