/* plan_approvers: edits the approvals that policies ask for, for `enfilade add` and `enfilade remove`.
 *
 * Only the planned root gives a name its key. No edit changes how many approvals an existing factor needs. */
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"
#include <inttypes.h>

#define FIRST_SET "people"
#define FIRST_COUNT 2u
#define FIRST_WITHIN_S 900u

struct edit { /* of one policy */
    const struct planning *plan;
    const struct document *policy;
    json_t *joining;  /* the rows of access->approvers that are for this policy, or NULL */
    json_t *waits;    /* likewise, of access->waits */
    json_t *replaced; /* access->successors, or NULL if that does not concern this policy */
    json_t *found;    /* {NAME: true} for each of those names that some policy lists */
};

/* ---- lists of people, as a policy's JSON tree has them */

static struct note_key key_of(const json_t *person)
{
    struct note_key key = {.name = ""};
    (void)!note_key_parse(json_string_value(json_object_get(person, "key")), &key, NULL);
    return key;
}

static bool has_device(const json_t *person, const json_t *device)
{
    return policy_body_list_has(json_object_get(person, "devices"), device);
}

/* Adds the key unless the list has it, and adds `devices` to that person's. */
static int include(json_t *people, const struct note_key *key, const json_t *devices, struct err *err)
{
    json_t *person = NULL;
    for (size_t i = 0; i < json_array_size(people); i++) {
        const struct note_key other = key_of(json_array_get(people, i));
        if (change_keys_include(&other, 1, key->public))
            person = json_array_get(people, i);
        else if (str_equal(other.name, key->name))
            return err_set(err, ERR_CONFIG,
                           "it lists another key of %s. Replace that with --replace approver/NAME=NAME", key->name);
    }

    if (person == NULL) {
        person = json_pack("{so}", "key", policy_body_key(key));
        if (json_array_append_new(people, person) != 0)
            return err_nomem(err);
    }

    for (size_t i = 0; i < json_array_size(devices); i++) {
        if (json_object_get(person, "devices") == NULL)
            (void)json_object_set_new(person, "devices", json_array());
        if (!has_device(person, json_array_get(devices, i)))
            (void)json_array_append(json_object_get(person, "devices"), json_array_get(devices, i));
    }
    return 0;
}

/* A successor inherits the devices, so that no request gets a further approver unnoticed. */
static int include_staying(const struct edit *e, const json_t *before, json_t *people, struct err *err)
{
    for (size_t i = 0; i < json_array_size(before); i++) {
        const json_t *person = json_array_get(before, i);
        const struct note_key own = key_of(person), *key = &own;
        const char *name = change_key_name(e->policy->network, &own);
        const json_t *successor = json_object_get(e->replaced, name);
        if (successor != NULL)
            (void)json_object_set_new(e->found, name, json_true());
        if (json_is_null(successor))
            continue;

        if (successor != NULL)
            TRY(policy_approvers_resolve(plan_final_root(e->plan), json_string_value(successor), &key, err));
        TRY(include(people, key, json_object_get(person, "devices"), err));
    }
    return 0;
}

static int include_joining(const struct edit *e, json_t *people, struct err *err)
{
    for (size_t i = 0; i < json_array_size(e->joining); i++) {
        const json_t *row = json_array_get(e->joining, i);
        const char *name = json_string_value(json_object_get(row, "name"));
        const struct note_key *key = NULL;
        TRY(policy_approvers_resolve(plan_final_root(e->plan), name, &key, err));
        if (status_revokes(e->plan->status, REVOKED_APPROVER, BYTES_OF(key->public)))
            return err_set(err, ERR_CONFIG, "the key of %s is revoked as an approver; replace it first", name);
        TRY(include(people, key, json_object_get(row, "devices"), err));
    }
    return 0;
}

/* ---- can every request get its approvals? */

struct shortage { /* the request that the fewest people can approve */
    size_t count;
    const char *requester;
};

static size_t count_able(const struct edit *e, const json_t *people, const json_t *device)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(people); i++) {
        const struct note_key key = key_of(json_array_get(people, i));
        count += !has_device(json_array_get(people, i), device) &&
                 !status_revokes(e->plan->status, REVOKED_APPROVER, BYTES_OF(key.public));
    }
    return count;
}

static struct shortage find_shortage(const struct edit *e, const json_t *people)
{
    const bool has_guests = policy_devices_admission(e->policy, "") == DEVICE_IGNORED;
    struct shortage worst = {count_able(e, people, NULL), "any workload"};
    for (size_t i = 0; i < json_array_size(people); i++) {
        const json_t *devices = json_object_get(json_array_get(people, i), "devices");
        if (devices != NULL && has_guests) /* see approver_is_requester */
            return (struct shortage){0, "a workload that is not enrolled"};

        for (size_t k = 0; k < json_array_size(devices); k++) {
            const size_t count = count_able(e, people, json_array_get(devices, k));
            if (count < worst.count)
                worst = (struct shortage){count, json_string_value(json_array_get(devices, k))};
        }
    }
    return worst;
}

/* A set that is too small already, for example after a revocation, may be edited if that makes it no worse. */
static int check_enough(const struct edit *e, const json_t *before, const json_t *people, size_t needed,
                        struct err *err)
{
    const struct shortage now = find_shortage(e, people);
    const bool is_no_worse =
        json_array_size(before) > 0 && json_array_size(people) >= needed && now.count >= find_shortage(e, before).count;
    if (now.count >= needed || is_no_worse || mutant("APPROVERS_SUFFICE"))
        return 0;
    return err_set(err, ERR_CONFIG,
                   "it needs %zu approval%s, but only %zu of its approvers could approve a request of %s. Name more "
                   "people with `enfilade add --approvers`",
                   needed, description_plural(needed), now.count, now.requester);
}

/* Returns the highest count that a factor needs of this set, or 0 if none uses it. */
static size_t count_needed(const struct policy *policy, const char *set)
{
    size_t count = 0;
    for (size_t i = 0; i < policy->stage_count; i++) {
        const struct approvals_terms *terms = approvals_in(&policy->stages[i].factors);
        if (terms != NULL && str_equal(terms->of, set) && terms->count > count)
            count = terms->count;
    }
    return count;
}

static int edit_set(const struct edit *e, json_t *set, struct err *err)
{
    const json_t *before = json_object_get(set, "people");
    json_auto_t *people = json_array();
    TRY(include_staying(e, before, people, err));
    TRY(include_joining(e, people, err));
    if (json_equal(before, people))
        return 0;

    const size_t needed = count_needed(&e->policy->policy, json_string_value(json_object_get(set, "name")));
    TRY(check_enough(e, before, people, before != NULL ? needed : FIRST_COUNT, err));
    return json_object_set(set, "people", people) == 0 ? 0 : err_nomem(err);
}

/* ---- the first approvers of a policy */

static bool is_one_alternative(const json_t *all)
{
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *factor = json_array_get(all, i);
        if (json_object_get(factor, "device_name") == NULL && json_object_get(factor, "evidence") == NULL)
            return false;
    }
    return all != NULL;
}

/* A stage may have the factor only once, so it stands beside the list to which pcr_alternatives adds workloads. */
static void require_at_last_stage(const json_t *template, json_t *approvals)
{
    const json_t *stages = json_object_get(template, "stages");
    json_t *stage = json_array_get(stages, json_array_size(stages) - 1);
    json_t *factors = json_object_get(stage, "factors"), *all = json_object_get(factors, "all");
    if (is_one_alternative(all))
        (void)json_object_set_new(stage, "factors", json_pack("{s[{s[O]}O]}", "all", "any", factors, approvals));
    else if (all != NULL)
        (void)json_array_append(all, approvals);
    else
        (void)json_object_set_new(stage, "factors", json_pack("{s[OO]}", "all", factors, approvals));
}

static void require_approvals(const struct document *d, json_t *rules)
{
    const struct policy *policy = &d->policy;
    const char *text = policy_first_is_for_keys(&d->policy) ? "Signs with a key of " : "Opens a secret of ";
    const uint64_t within_s = min_u64(FIRST_WITHIN_S, policy->chain_lifetime_ms / 1000);
    json_auto_t *approvals =
        json_pack("{s{so ss ss+ so}}", "approvals", "count", json_sprintf("%u", FIRST_COUNT), "of", FIRST_SET, "text",
                  text, policy->name, "within_s", json_sprintf("%" PRIu64, within_s));
    (void)json_object_set_new(rules, "approvers", json_pack("[{ss}]", "name", FIRST_SET));

    const json_t *templates = json_object_get(rules, "templates");
    for (size_t i = 0; i == 0 || i < json_array_size(templates); i++)
        require_at_last_stage(templates != NULL ? json_array_get(templates, i) : rules, approvals);
}

/* ---- how long requests wait */

static void set_wait(const json_t *factor, uint64_t within_s)
{
    json_t *approvals = json_object_get(factor, "approvals");
    if (approvals != NULL)
        (void)json_object_set_new(approvals, "within_s", json_sprintf("%" PRIu64, within_s));

    const json_t *children = json_object_get(factor, json_object_get(factor, "all") != NULL ? "all" : "any");
    for (size_t i = 0; i < json_array_size(children); i++)
        set_wait(json_array_get(children, i), within_s);
}

static uint64_t wait_of(const json_t *row)
{
    return (uint64_t)json_integer_value(json_object_get(row, "within_s"));
}

static int edit_wait(const struct edit *e, json_t *rules, struct err *err)
{
    const uint64_t within_s = wait_of(json_array_get(e->waits, 0));
    for (size_t i = 1; i < json_array_size(e->waits); i++)
        if (wait_of(json_array_get(e->waits, i)) != within_s)
            return err_set(err, ERR_USAGE, "--wait-for-approval gives it two different times");

    const uint64_t lifetime_s = e->policy->policy.chain_lifetime_ms / 1000;
    if (within_s > lifetime_s)
        return err_set(err, ERR_CONFIG,
                       "a request cannot wait longer than its chain_lifetime_s, which is %" PRIu64 ". " PLAN_BY_HAND,
                       lifetime_s);

    json_auto_t *stages = pcr_factors_stages(rules);
    if (stages == NULL)
        return err_nomem(err);
    for (size_t i = 0; i < json_array_size(stages); i++)
        set_wait(json_object_get(json_array_get(stages, i), "factors"), within_s);
    return 0;
}

/* ---- all policies */

static int edit_policy(const struct edit *e, struct planned_policy *draft, struct err *err)
{
    const struct policy *policy = &e->policy->policy;
    const bool has_clear_set = policy->approver_set_count == 1 && count_needed(policy, policy->approver_sets->name) > 0;
    if (e->joining != NULL && policy->approver_set_count > 0 && !has_clear_set)
        return err_set(err, ERR_CONFIG, "it has several sets of approvers, or one that it does not use. " PLAN_BY_HAND);

    json_auto_t *before = policy_draft_tree(e->policy);
    json_auto_t *rules = json_deep_copy(before);
    if (rules == NULL)
        return err_nomem(err);
    if (policy->approver_set_count == 0)
        require_approvals(e->policy, rules);

    const json_t *sets = json_object_get(rules, "approvers");
    for (size_t i = 0; i < json_array_size(sets); i++)
        TRY(edit_set(e, json_array_get(sets, i), err));
    if (e->waits != NULL)
        TRY(edit_wait(e, rules, err));
    return json_equal(before, rules) ? 0 : policy_draft_replace(&draft->document, rules, e->plan->now_ms, err);
}

/* Sets ret[POLICY] to those rows of the option whose target covers it, in their order. */
static int sort_rows(const struct planning *p, const struct prefix_policies *s, const char *option, const json_t *rows,
                     json_t *ret, struct err *err)
{
    /* An old policy that is halted would otherwise open its versions without approvals once the halt is lifted. */
    CLEANUP(prefix_policies_done) struct prefix_policies with_halted;
    plan_targets_open_with_halted(p, &with_halted);

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *target = json_string_value(json_object_get(json_array_get(rows, i), "target"));
        if (plan_targets_resolve(p, s, target) == NULL)
            return err_set(err, ERR_CONFIG,
                           "--%s: %s stands for no policy that is in force. A prefix gets its own policy with "
                           "--team PREFIX=OWNER",
                           option, target);

        for (const struct planned_policy *draft = p->policies; draft != NULL && draft < p->policies + p->policy_count;
             draft++) {
            if (!plan_targets_covers(p, s, target, draft) && !plan_targets_covers(p, &with_halted, target, draft))
                continue;
            if (json_object_get(ret, draft->document->name) == NULL)
                (void)json_object_set_new(ret, draft->document->name, json_array());
            (void)json_array_append(json_object_get(ret, draft->document->name), json_array_get(rows, i));
        }
    }
    return 0;
}

/* Sets replaced[POLICY] for the policies of --for, or else for all that are in force and that an owner can sign. */
static void find_replaced(const struct planning *p, const struct prefix_policies *s, json_t *replaced)
{
    const struct plan_access *access = p->options->access;
    for (size_t i = 0; json_object_size(access->targets) == 0 && i < s->count; i++)
        if (!policy_approvers_is_orphaned(s->root, s->at[i].document))
            (void)json_object_set(replaced, s->at[i].document->name, access->successors);

    for (EACH_MEMBER(i, access->targets))
        for (const struct planned_policy *draft = p->policies; draft != NULL && draft < p->policies + p->policy_count;
             draft++)
            if (plan_targets_covers(p, s, json_object_iter_key(i), draft))
                (void)json_object_set(replaced, draft->document->name, access->successors);
}

/* An old policy may lack the approvers that the prefix has now, so only its own policy must have some. */
static int check_waits(const struct planning *p, const struct prefix_policies *s, const json_t *joining,
                       struct err *err)
{
    const json_t *rows = p->options->access->waits;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *target = json_string_value(json_object_get(json_array_get(rows, i), "target"));
        const struct document *own = plan_targets_resolve(p, s, target)->document;
        if (own->policy.approver_set_count == 0 && json_object_get(joining, own->name) == NULL)
            return err_set(err, ERR_CONFIG, "--wait-for-approval: %s has no approvers. Name them with --approvers",
                           target);
    }
    return 0;
}

static int find_policies(const struct planning *p, json_t *joining, json_t *waits, json_t *replaced, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    plan_targets_open_policies(p, &s);
    if (json_object_size(p->options->access->successors) > 0)
        find_replaced(p, &s, replaced);

    TRY(sort_rows(p, &s, "approvers", p->options->access->approvers, joining, err));
    TRY(sort_rows(p, &s, "wait-for-approval", p->options->access->waits, waits, err));
    return check_waits(p, &s, joining, err);
}

static int refuse_unknown(const char *name, bool has_targets, struct err *err)
{
    const char *hint = name_ok(bytes_str(name)) ? "Either that is misspelled, or they were taken out already"
                                                : "Names are usually in lower case";
    return err_set(err, ERR_NOT_FOUND,
                   "nothing was changed, because no policy %s has an approver %.100s. %s. `enfilade secret show NAME` "
                   "lists who can approve",
                   has_targets ? "of --for" : "in force", name, hint);
}

int plan_approvers(struct planning *p, struct err *err)
{
    const struct plan_access *access = p->options->access;
    if (access == NULL ||
        json_array_size(access->approvers) + json_array_size(access->waits) + json_object_size(access->successors) == 0)
        return 0;

    struct plan_targets checked;
    json_auto_t *joining = json_object(), *waits = json_object(), *replaced = json_object(), *found = json_object();
    TRY(plan_targets_find(p, false, &checked, err));
    TRY(find_policies(p, joining, waits, replaced, err));

    for (size_t i = 0; i < p->policy_count; i++) {
        struct planned_policy *draft = &p->policies[i];
        const struct document *d = draft->document;
        const struct edit e = {p,
                               d,
                               json_object_get(joining, d->name),
                               json_object_get(waits, d->name),
                               json_object_get(replaced, d->name),
                               found};
        const bool is_edited = e.replaced != NULL || e.waits != NULL;
        const bool is_concerned = e.joining != NULL || (is_edited && d->policy.approver_set_count > 0);
        const int rc = is_concerned ? edit_policy(&e, draft, err) : 0;
        if (rc != 0)
            return err_wrap(err, rc, "the approvers of policy %s stay as they are", draft->document->name);
    }

    for (EACH_MEMBER(i, access->successors))
        if (json_object_get(found, json_object_iter_key(i)) == NULL)
            return refuse_unknown(json_object_iter_key(i), checked.count > 0, err);
    return 0;
}
