/* describe_approvers: says who can approve the requests under each policy whose approvers or workloads change. */
#include "common/base/duration.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/lint.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include <inttypes.h>

#define USUAL_WAIT_MS (15 * MINUTE_MS)

struct workloads {
    const struct policy *policy;
    struct access_names all, unlinked;
};

static bool is_linked(const struct policy *policy, const char *workload)
{
    for (const struct approver_set *set = policy->approver_sets;
         set < policy->approver_sets + policy->approver_set_count; set++)
        for (size_t i = 0; i < set->count; i++)
            if (approver_is_requester(set, &set->people[i], workload))
                return true;
    return false;
}

static void add_workload(void *workloads, const char *name)
{
    struct workloads *k = workloads;
    access_names_add(&k->all, name);
    if (!is_linked(k->policy, name))
        access_names_add(&k->unlinked, name);
}

static void describe_terms(const char *label, const struct document *policy, const struct approvals_terms *t,
                           struct change_words *w)
{
    struct description people = {""};
    for (const struct approver *who = t->set->people; who < t->set->people + t->set->count; who++) {
        struct access_names own = {.count = 0};
        for (size_t i = 0; i < who->device_count; i++)
            access_names_add(&own, who->devices[i]);

        description_add(&people, ", ", "%s", change_key_name(policy->network, &who->key));
        if (own.count > 0)
            description_add(&people, " ", "(not for %s)", access_names_describe(&own).text);
    }
    change_words_add(w, WORDS_ACCESS, "%s asks for %u approval%s from these people: %s.", label, t->count,
                     description_plural(t->count), people.text);
}

static struct description describe_span(uint64_t ms)
{
    uint64_t count = ms / 1000;
    const char *unit = "second";
    if (ms % HOUR_MS == 0) {
        count = ms / HOUR_MS;
        unit = "hour";
    } else if (ms % MINUTE_MS == 0) {
        count = ms / MINUTE_MS;
        unit = "minute";
    }

    return printed_text("%" PRIu64 " %s%s", count, unit, description_plural((size_t)count));
}

static const struct approvals_terms *terms_of(const struct document *policy, size_t stage)
{
    const bool has_stage = policy != NULL && stage < policy->policy.stage_count;
    return has_stage ? approvals_in(&policy->policy.stages[stage].factors) : NULL;
}

/* `was` may be NULL. */
static void describe_wait(const char *label, const struct approvals_terms *was, const struct approvals_terms *now,
                          struct change_words *w)
{
    if (now->within_ms == (was != NULL ? was->within_ms : USUAL_WAIT_MS))
        return;

    struct description span = describe_span(now->within_ms);
    if (was != NULL)
        description_add(&span, " ", "instead of %s", describe_span(was->within_ms).text);

    const bool is_longer = was != NULL && now->within_ms > was->within_ms;
    change_words_add(w, is_longer ? WORDS_WEAKER : WORDS_ACCESS,
                     "Requests under %s wait up to %s, and an approval counts for as long.", label, span.text);
}

/* Writes a line for each approver of `policy` whom `other` lacks, and returns whether there is one. */
static bool describe_missing(const char *label, const struct document *policy, const struct document *other,
                             enum words_section section, const char *words, struct change_words *w)
{
    const struct policy *p = &policy->policy;
    bool has_any = false;
    for (size_t set = 0; set < p->approver_set_count; set++)
        for (size_t i = 0; i < p->approver_sets[set].count; i++) {
            const struct note_key *key = &p->approver_sets[set].people[i].key;
            if (policy_approvers_find(other, key->public) != NULL || policy_approvers_find(policy, key->public) != key)
                continue;
            change_words_add(w, section, "%s %s of %s for approvals.", label, words,
                             change_key_name(policy->network, key));
            has_any = true;
        }
    return has_any;
}

static bool allows_standing(const struct policy *policy)
{
    for (size_t i = 0; i < policy->stage_count; i++) {
        const struct approvals_terms *t = approvals_in(&policy->stages[i].factors);
        if (t != NULL && t->standing_uses > 0)
            return true;
    }
    return false;
}

struct leaver {
    const char *label;
    const struct document *policy;
    const struct approver *who;
    struct change_words *words;
};

static void describe_if_own(void *leaver, const char *workload)
{
    const struct leaver *k = leaver;
    for (size_t i = 0; i < k->who->device_count; i++)
        if (str_equal(k->who->devices[i], workload))
            change_words_add(k->words, WORDS_WARNINGS,
                             "%s, which is linked to %s, can still ask under %s. If that machine has left too, "
                             "run `enfilade remove %s`.",
                             workload, change_key_name(k->policy->network, &k->who->key), k->label, workload);
}

/* The new version no longer says whose workloads these are. */
static void describe_workloads_of_leavers(const struct compared *both, const struct compared_policy *p,
                                          struct change_words *w)
{
    const struct document *after = p->version[AFTER];
    const struct policy *was = &p->version[BEFORE]->policy;
    const struct description label = policy_label(&both->in_force[AFTER], after->name);
    for (const struct approver_set *set = was->approver_sets;
         set != NULL && set < was->approver_sets + was->approver_set_count; set++)
        for (const struct approver *who = set->people; who < set->people + set->count; who++)
            if (policy_approvers_find(after, who->key.public) == NULL)
                (void)access_workloads_each(&both->network[AFTER], &after->policy, NULL, describe_if_own,
                                            &(struct leaver){label.text, after, who, w});
}

/* Programs that open these secrets unattended will stop working. */
static void describe_first(const struct compared_policy *p, const struct workloads *k, struct change_words *w)
{
    struct access_names prefixes = {.count = 0};
    for (EACH_MEMBER(i, p->prefixes[AFTER]))
        if (json_object_iter_key(i)[0] != '\0')
            access_names_add(&prefixes, json_object_iter_key(i));

    if (k->all.count > 0)
        change_words_add(w, WORDS_WARNINGS, "%s %s for people to approve each request under policy %s%s%s.",
                         access_names_describe(&k->all).text,
                         lint_always_needs_approvals(k->policy) ? "must now wait" : "may now have to wait",
                         k->policy->name, prefixes.count > 0 ? ", which protects " : "",
                         prefixes.count > 0 ? access_names_describe(&prefixes).text : "");
}

/* The signers of `change sign` have not typed the --approvers that leaves such a policy as it is. */
static void describe_unapproved(const struct compared *both, const struct compared_policy *p, struct change_words *w)
{
    const struct prefix_policies *s = &both->in_force[AFTER];
    const struct root_owner *o = prefix_policies_prefix_of(s, p->version[AFTER]);
    if (o == NULL || policy_prefix_of(p->version[AFTER]).is_old)
        return;

    for (const struct compared_policy *other = both->policies; other < both->policies + both->policy_count; other++) {
        const struct document *d = other->version[AFTER];
        if (other != p && json_object_get(other->prefixes[AFTER], o->prefix) != NULL &&
            !lint_always_needs_approvals(&d->policy))
            change_words_add(w, WORDS_WARNINGS, "The secrets of %s* under %s still open without approvals.", o->prefix,
                             policy_label(s, d->name).text);
    }
}

void describe_approvers(const struct compared *both, const struct compared_policy *p, struct change_words *w)
{
    const struct document *before = p->version[BEFORE], *after = p->version[AFTER];
    if (!p->has_new_rules || after == NULL || after->policy.approver_set_count == 0)
        return;

    const struct prefix_policies *s = &both->in_force[AFTER];
    const struct description label = policy_label(s, after->name), capital = policy_label_capital(s, after->name);
    struct workloads k = {.policy = &after->policy};
    (void)access_workloads_each(&both->network[AFTER], k.policy, NULL, add_workload, &k);
    for (size_t i = 0; i < k.policy->stage_count; i++) {
        if (terms_of(after, i) == NULL)
            continue;
        describe_terms(capital.text, after, terms_of(after, i), w);
        describe_wait(label.text, terms_of(before, i), terms_of(after, i), w);
    }

    if (k.unlinked.count > 0)
        change_words_add(w, WORDS_WARNINGS,
                         "%s links no approver to %s, so an approver can ask from there and approve that "
                         "request. `enfilade add --approvers policy/%s=PERSON:WORKLOAD` prevents that.",
                         capital.text, access_names_describe(&k.unlinked).text, after->name);

    if (before != NULL && before->policy.approver_set_count > 0) {
        if (describe_missing(capital.text, before, after, WORDS_ACCESS, "no longer accepts a key", w) &&
            allows_standing(&before->policy))
            change_words_add(w, WORDS_WARNINGS,
                             "Standing approvals under %s end if they need the signature of such a key. Their "
                             "approvers must then sign new ones.",
                             label.text);
        (void)describe_missing(capital.text, after, before, WORDS_WEAKER, "now accepts a key", w);
        describe_workloads_of_leavers(both, p, w);
    } else if (before != NULL) {
        describe_first(p, &k, w);
        describe_unapproved(both, p, w);
    }
}
