/* plan_approvers: edits the approvals that policies ask for, for `enfilade add` and `enfilade remove`.
 *
 * Only the planned root gives a name its key. No edit changes how many approvals an existing factor needs. */
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/secret_name.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_further.h"
#include <inttypes.h>
#include <stdio.h>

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

/* ---- one policy */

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

/* Sets ret[POLICY] to those rows of the option whose target covers it, in their order. A policy that is halted would
 * otherwise open its versions without approvals once the halt is lifted. */
static int sort_rows(struct planning *p, const struct prefix_policies *s, const char *option, const json_t *rows,
                     json_t *ret, struct err *err)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *target = json_string_value(json_object_get(json_array_get(rows, i), "target"));
        struct plan_targets covered = {};
        const struct root_owner *o = root_find_prefix(s->root, target);
        if (o != NULL && plan_targets_resolve(p, s, target) == NULL)
            return err_wrap(err, plan_targets_explain_absence(p, s, o, "", err), "--%s", option);
        if (plan_targets_add(p, target, &covered, err) != 0)
            return err_set(err, ERR_CONFIG,
                           "--%s: %s stands for no policy that is in force. A prefix gets its own policy with "
                           "--team PREFIX=OWNER",
                           option, target);

        for (size_t k = 0; k < covered.count; k++) {
            const char *name = covered.at[k]->document->name;
            if (json_object_get(ret, name) == NULL)
                (void)json_object_set_new(ret, name, json_array());
            (void)json_array_append(json_object_get(ret, name), json_array_get(rows, i));
        }
    }
    return 0;
}

/* ---- the further policies of a prefix */

static bool is_undecided(void *decided, const struct prefix_entry *e, const struct document *)
{
    return json_object_get(decided, e->policy->name) == NULL;
}

/* A further policy may unlock disks, whose machines could not boot while they wait for people. So the signers decide.
 */
static int check_prefix(const struct planning *p, const struct prefix_policies *all, const struct root_owner *o,
                        json_t *decided, struct err *err)
{
    CLEANUP(prefix_list_done) struct prefix_list l = {};
    prefix_list_init(&l, all, o, (struct prefix_filter){is_undecided, decided});
    TRY(plan_further_search(p, &l, err));

    const char *first = NULL;
    for (const struct prefix_entry *e = l.at; e < l.at + l.count; e++) {
        if (e->kind <= PREFIX_OLD || prefix_list_is_removed(&l, e))
            continue;

        first = first != NULL ? first : e->policy->name;
        (void)fprintf(stderr, "enfilade: undecided: policy/%s. Secrets of %s* can also be under %s%s\n",
                      e->policy->name, o->prefix, prefix_list_describe(&l, e).text,
                      json_object_size(e->others) > 0 ? ". It protects other prefixes too" : "");
    }
    if (first == NULL)
        return 0;

    return err_set(err, ERR_CONFIG,
                   "these approvers would not apply to the other policies of %s*. Decide about each one above: add "
                   "--approvers policy/%s=NAME,NAME to give it approvers too, or --approvers policy/%s=" PLAN_KEEP
                   " to leave it as it is. Leave a policy that unlocks disks or serves other unattended starts",
                   o->prefix, first, first);
}

static int check_further(const struct planning *p, json_t *joining, struct err *err)
{
    const struct plan_access *access = p->options->access;
    CLEANUP(prefix_policies_done) struct prefix_policies all = {};
    plan_targets_open_with_halted(p, &all);

    json_auto_t *decided = json_copy(joining), *targets = json_object();
    for (EACH_MEMBER(i, access->kept)) {
        const char *name = json_object_iter_key(i);
        if (prefix_policies_find(&all, name) == NULL)
            return err_set(err, ERR_CONFIG, "--approvers policy/%s=" PLAN_KEEP ": the network has no such policy",
                           name);
        if (json_object_get(joining, name) != NULL)
            return err_set(err, ERR_USAGE, "--approvers gives %s approvers, so it cannot also keep that policy",
                           policy_label(&all, name).text);
        (void)json_object_set_new(decided, name, json_true());
    }

    for (size_t i = 0; i < json_array_size(access->approvers); i++)
        (void)json_object_set_new(
            targets, json_string_value(json_object_get(json_array_get(access->approvers, i), "target")), json_true());
    for (const struct root_owner *o = all.root->owners; o < all.root->owners + all.root->owner_count; o++)
        if (json_object_get(targets, o->prefix) != NULL)
            TRY(check_prefix(p, &all, o, decided, err));
    return 0;
}

struct replacing {
    json_t *successors, *replaced;
};

static const char *find_leaver(void *replacing, const struct document *policy, const struct document *)
{
    const struct replacing *r = replacing;
    for (size_t i = 0; i < policy->policy.approver_set_count; i++) {
        const struct approver_set *set = &policy->policy.approver_sets[i];
        for (const struct approver *who = set->people; who < set->people + set->count; who++)
            if (json_object_get(r->successors, change_key_name(policy->network, &who->key)) != NULL)
                return change_key_name(policy->network, &who->key);
    }
    return NULL;
}

static int replace_in(void *replacing, struct planned_policy *draft, struct err *err)
{
    const struct replacing *r = replacing;
    return json_object_set(r->replaced, draft->document->name, r->successors) == 0 ? 0 : err_nomem(err);
}

/* ---- all policies */

/* Sets replaced[POLICY] for the policies of --for, or else for all that are in force and that an owner can sign. */
static int find_replaced(struct planning *p, const struct prefix_policies *s, json_t *replaced, struct err *err)
{
    const struct plan_access *access = p->options->access;
    for (size_t i = 0; json_object_size(access->targets) == 0 && i < s->count; i++)
        if (!policy_approvers_is_orphaned(s->root, s->at[i].document))
            (void)json_object_set(replaced, s->at[i].document->name, access->successors);

    struct plan_targets targets;
    struct replacing r = {access->successors, replaced};
    TRY(plan_targets_find_with_old(p, &targets, err));
    for (size_t i = 0; i < targets.count; i++)
        TRY(replace_in(&r, targets.at[i], err));

    const struct plan_tightening t = {find_leaver, replace_in, &r, "approve the opening of", "", &targets};
    for (const struct root_owner *o = s->root->owners; o < s->root->owners + s->root->owner_count; o++)
        if (json_object_get(access->targets, o->prefix) != NULL)
            TRY(plan_further_tighten(p, o, &t, err));
    return 0;
}

/* An old policy may lack the approvers that the prefix has now, so only its own policy must have some. */
static int check_waits(const struct planning *p, const struct prefix_policies *s, const json_t *joining,
                       struct err *err)
{
    const json_t *rows = p->options->access->waits;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *target = json_string_value(json_object_get(json_array_get(rows, i), "target"));
        const char *name = plan_target_policy(target);
        const struct document *own =
            (name != NULL ? plan_find_policy(p, name) : plan_targets_resolve(p, s, target))->document;
        if (own->policy.approver_set_count == 0 && json_object_get(joining, own->name) == NULL)
            return err_set(err, ERR_CONFIG, "--wait-for-approval: %s has no approvers. Name them with --approvers",
                           target);
    }
    return 0;
}

static int find_policies(struct planning *p, json_t *joining, json_t *waits, json_t *replaced, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    plan_targets_open_policies(p, &s);
    if (json_object_size(p->options->access->successors) > 0)
        TRY(find_replaced(p, &s, replaced, err));

    TRY(sort_rows(p, &s, "approvers", p->options->access->approvers, joining, err));
    TRY(sort_rows(p, &s, "wait-for-approval", p->options->access->waits, waits, err));
    TRY(check_further(p, joining, err));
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

    json_auto_t *joining = json_object(), *waits = json_object(), *replaced = json_object(), *found = json_object();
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
            return err_wrap(err, rc, "the approvers of %s stay as they are",
                            plan_targets_label(p, draft->document->name).text);
    }

    for (EACH_MEMBER(i, access->successors))
        if (json_object_get(found, json_object_iter_key(i)) == NULL)
            return refuse_unknown(json_object_iter_key(i), json_object_size(access->targets) > 0, err);
    return 0;
}
