/* plan_admit: admits the refused workloads that differ only in PCRs 8 and 9, in the policies that refused them
 * and in those that would. */
#include "common/admission/refused_values.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_alternatives.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_demands.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/analysis/policy_fit.h"
#include "orchestrator/admin/analysis/policy_fleet.h"
#include "orchestrator/admin/analysis/policy_prefixes.h"
#include "orchestrator/admin/base/denials.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/plan/plan_old_policies.h"
#include "orchestrator/admin/commands/plan/plan_signers.h"
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define REFUSAL_AGE_MAX_MS (UINT64_C(24) * 3600 * 1000)

struct admission {
    struct planning *plan;
    struct remote_node *node; /* the one that is being asked */
    json_t *keys;             /* {WORKLOAD: what follows the policy in refused_values_source}, for all that match */
    /* The latest refusals with a quote: {WORKLOAD: {POLICY: {NODE: [time in ms, {"pcrs.7": HEX}]}}} */
    json_t *refusals;
    /* The workloads by their common values, as text. Those that the current policies still refuse are "waiting":
     * {VALUES: {"waiting": {WORKLOAD: true}, "policies": {POLICY: {WORKLOAD: {"pcrs.7": HEX}}}}} */
    json_t *sets;
    json_t *left_out; /* {POLICY: {REASON: {WORKLOAD: true}}} */
    json_t *trees;    /* the policies that have been converted, by their hashes */
    bool has_failed;  /* out of memory */
};

/* Takes over `part`, and adds it to the nested objects of `to`. */
static void merge(struct admission *a, json_t *to, json_t *part)
{
    a->has_failed |= json_object_update_recursive(to, part) != 0;
    json_decref(part);
}

/* ---- what the nodes report */

static int add_if_matching(void *admission, const struct device *d)
{
    struct admission *a = admission;
    const bool has_tpm = !bytes_is_zero(BYTES_OF(d->ak_hash));
    if (!has_tpm || fnmatch(a->plan->options->admits, d->id, 0) != 0 ||
        revoked_check_device(a->plan->status, bytes_str(d->id), NULL) != 0)
        return 0;

    struct explanation source = {"", ""};
    refused_values_source("", d, &source);
    merge(a, a->keys, json_pack("{ss}", d->id, source.expected));
    return 0;
}

static int ask(const void *admission, const struct message *question, struct message **ret_answer, struct err *err)
{
    const struct admission *a = admission;
    return remote_ask(a->plan->live->remote, a->node, question, MESSAGE_DENIALS, ret_answer, err);
}

/* Returns the policy if the row has a value from the TPM that the inventory lists now, and otherwise NULL. */
static const char *read_row(const struct admission *a, const struct msg_factor_result *row, const char *tpm,
                            json_t *values)
{
    char text[EXPLANATION_TEXT_MAX];
    for (size_t i = 0; i < a->plan->policy_count; i++) {
        const char *policy = a->plan->policies[i].document->name;
        (void)snprintf(text, sizeof(text), "%s%s", policy, tpm);
        if (bytes_is(row->expected, text))
            return pcr_factors_read_quoted(row->name, row->actual, values) ? policy : NULL;
    }
    return NULL;
}

/* A refusal without such a quote is ignored, so a thief of the workload's key can neither add nor hide anything. */
static void keep_refusal(void *admission, const struct msg_explain *x)
{
    struct admission *a = admission;
    name_text workload;
    WORDS_COPY_BYTES(workload, x->device);
    const char *tpm = json_string_value(json_object_get(a->keys, workload));
    if (tpm == NULL)
        return;

    json_auto_t *values = json_object();
    const char *policy = NULL;
    for (size_t i = 0; i < x->factors.count; i++) {
        const char *named = read_row(a, &x->factors.at[i], tpm, values);
        policy = named != NULL ? named : policy;
    }
    if (policy == NULL)
        return;

    const json_int_t time_ms = (json_int_t)(x->time_ms & INT64_MAX);
    merge(a, a->refusals, json_pack("{s{s{s[IO]}}}", workload, policy, a->node->name, time_ms, values));
}

static void ask_nodes(struct admission *a)
{
    const struct remote *r = a->plan->live->remote;
    const struct denials_reader reader = {ask, a, keep_refusal, a};
    for (size_t i = 0; i < r->count; i++) {
        struct err why = {0};
        a->node = r->nodes[i];
        if (!a->node->is_voter || (a->node->roles & NODE_HSM) == 0)
            continue;
        if (denials_each(&reader, a->plan->now_ms - REFUSAL_AGE_MAX_MS, &why) != 0)
            (void)fprintf(stderr, "enfilade: warning: no refusals from %s\n", why.text);
    }
}

/* Returns the node with the latest refusal, leaving out the nodes of one operator unless that is NULL. */
static const struct roster_node *latest_node(const struct admission *a, json_t *by_node, const char *other_than)
{
    const struct roster *roster = &plan_current(a->plan, DOCUMENT_ROSTER)->roster;
    const struct roster_node *latest = NULL;
    json_int_t latest_ms = 0;
    for (const struct roster_node *n = roster->nodes; n < roster->nodes + roster->count; n++) {
        const json_int_t time_ms = json_integer_value(json_array_get(json_object_get(by_node, n->name), 0));
        if (time_ms > latest_ms &&
            (other_than == NULL || mutant("ADMIT_OPERATORS") || !str_equal(n->operator_, other_than))) {
            latest = n;
            latest_ms = time_ms;
        }
    }
    return latest;
}

struct refusal { /* on which two operators agree */
    json_t *values;
    json_int_t time_ms; /* the earlier of their times */
};

/* The second node is the latest of another operator, and not any that agrees. Otherwise a node that lies about the time
 * could bring back the values of an earlier boot, which an honest node still has. */
static int find_refusal(const struct admission *a, json_t *by_node, struct refusal *ret, struct err *why)
{
    const struct roster_node *first = latest_node(a, by_node, NULL);
    const struct roster_node *second = first != NULL ? latest_node(a, by_node, first->operator_) : NULL;
    if (second == NULL)
        return err_set(why, ERR_THRESHOLD,
                       "only one operator's nodes report the values, but two must. Check the nodes and let the "
                       "workload try again");

    const json_t *seen = json_object_get(by_node, second->name);
    if (!json_equal(json_array_get(seen, 1), json_array_get(json_object_get(by_node, first->name), 1)))
        return err_set(
            why, ERR_THRESHOLD,
            "%s and %s report different values or boots. Let the workload try again; if they still differ, one of "
            "them may be lying",
            first->name, second->name);

    *ret = (struct refusal){json_array_get(seen, 1), json_integer_value(json_array_get(seen, 0))};
    return 0;
}

static const json_t *latest_boot(const struct admission *a, json_t *by_policy)
{
    struct refusal latest = {NULL, 0};
    for (EACH_MEMBER(i, by_policy)) {
        struct refusal r = {NULL, 0};
        if (find_refusal(a, json_object_iter_value(i), &r, &(struct err){0}) == 0 && r.time_ms > latest.time_ms)
            latest = r;
    }
    return json_object_get(latest.values, REFUSED_VALUES_BOOT);
}

/* ---- choosing one set of values */

/* The result is borrowed, and the same tree is returned for the same document. */
static json_t *tree_of(struct admission *a, const struct document *policy)
{
    const struct value_text key = hex_text(BYTES_OF(policy->hash));
    if (json_object_get(a->trees, key.text) == NULL)
        merge(a, a->trees, json_pack("{so}", key.text, policy_draft_tree(policy)));
    return json_object_get(a->trees, key.text);
}

static void leave_out(struct admission *a, const char *workload, const char *policy, const char *reason)
{
    const struct description text = printed_text("policy %s is not edited: %s", policy, reason);
    merge(a, a->left_out, json_pack("{s{s{sb}}}", policy, text.text, workload, true));
}

/* A workload asks only one node under such a policy, so trying again would not help. */
static struct description advise_enrolling(const struct document *policy, const char *workload, const char *reason)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    struct description targets = {""}, text = {""};
    if (claim.is_claimed && !claim.is_further)
        description_add(&targets, "", "%s", claim.text);
    if (targets.text[0] == '\0' || claim.is_old)
        description_add(&targets, ",", "policy/%s", policy->name);

    if (policy_fit_separates_operators(policy))
        description_add(&text, "", "%s, or edit the policy by hand", reason);
    else
        description_add(&text, "",
                        "only one operator's nodes have seen the new values, and two must report them. Let the "
                        "workload ask for a secret "
                        "whose policy needs two operators, and try again. If it has none, and you know why its values "
                        "have changed, run `enfilade "
                        "enroll INVITATION` on %s. With its line, the administrators and an owner run `enfilade add "
                        "--workloads %s --for %s`",
                        workload, workload, targets.text);
    return text;
}

/* Adds the workload to `set` if this policy's refusal justifies an edit. */
static void check_refusal(struct admission *a, const char *workload, const char *policy, json_t *set, json_t *pinned)
{
    json_t *by_policy = json_object_get(a->refusals, workload);
    struct refusal r = {NULL, 0};
    struct err why = {0};
    const struct document *draft = plan_find_policy(a->plan, policy)->document;
    if (policy_fleet_is_in(&draft->policy)) {
        leave_out(a, workload, policy, "it admits a fleet, and no enrolled workload");
        return;
    }
    if (find_refusal(a, json_object_get(by_policy, policy), &r, &why) != 0) {
        leave_out(a, workload, policy, advise_enrolling(draft, workload, why.text).text);
        return;
    }
    if (!json_equal(json_object_get(r.values, REFUSED_VALUES_BOOT), latest_boot(a, by_policy))) {
        leave_out(a, workload, policy, "its refusal is from an earlier boot");
        return;
    }

    const enum pcr_need need = pcr_alternatives_check(tree_of(a, draft), workload, r.values, pinned);

    /* The draft does not decide this, so that a run that is repeated before the signing chooses the same set. */
    const struct document *current = shelf_find(a->plan->live->shelf, DOCUMENT_POLICY, bytes_str(policy));
    const bool is_waiting =
        current != NULL && pcr_alternatives_check(tree_of(a, current), workload, r.values, pinned) == PCR_NEEDS_COPY;
    if (is_waiting)
        merge(a, set, json_pack("{s{sb}}", "waiting", workload, true));

    if (is_waiting || need >= PCR_HAS_COPY)
        merge(a, set, json_pack("{s{s{sO}}}", "policies", policy, workload, r.values));
    else if (need == PCR_NEEDS_SIGNER)
        leave_out(a, workload, policy,
                  "it needs no other value of a PCR, except where `builds` or `pcr11_keys` decides. Sign the build, or "
                  "see `enfilade audit explain --workload NAME`");
}

/* GRUB measures the UUID of the host's root file system into PCR 8, and its own initramfs into PCR 9. */
static void remove_individual_values(json_t *values)
{
    static const char *const keys[] = {"pcrs.8",        "pcrs.9",        "pcrs_sha384.8",
                                       "pcrs_sha384.9", "pcrs_sha512.8", "pcrs_sha512.9"};
    for (size_t i = 0; i < COUNT_OF(keys); i++)
        (void)json_object_del(values, keys[i]);
}

/* Only the PCRs that the workload's alternatives list decide its set, although its quote may have more. */
static void add_to_set(struct admission *a, const char *workload, json_t *by_policy)
{
    json_auto_t *set = json_object();
    json_auto_t *pinned = json_object();
    for (EACH_MEMBER(i, by_policy))
        check_refusal(a, workload, json_object_iter_key(i), set, pinned);
    if (json_object_size(set) == 0)
        return;

    CLEANUP(buf_done) struct buf values = {.max = NOTE_MAX};
    remove_individual_values(pinned);
    policy_body_dump(pinned, JSON_SORT_KEYS, &values);
    merge(a, a->sets, json_pack("{sO}", buf_cstr(&values), set));
}

static json_t *waiting_in(const json_t *set)
{
    return json_object_get(set, "waiting");
}

/* Returns the set in which most workloads are waiting, or NULL. */
static json_t *choose_set(struct admission *a)
{
    for (EACH_MEMBER(i, a->refusals))
        add_to_set(a, json_object_iter_key(i), json_object_iter_value(i));

    json_t *chosen = NULL;
    for (EACH_MEMBER(i, a->sets)) {
        json_t *set = json_object_iter_value(i);
        if (chosen == NULL || json_object_size(waiting_in(set)) > json_object_size(waiting_in(chosen)))
            chosen = set;
    }
    return chosen;
}

/* Names every workload, on as many lines as that takes. */
static void report(const struct admission *a, json_t *workloads, const char *reason, const char *detail)
{
    struct access_names names = {.count = 0};
    for (EACH_MEMBER(i, workloads)) {
        access_names_add(&names, json_object_iter_key(i));
        if (names.count == ACCESS_NAMES_SHOWN || json_object_iter_next(workloads, i) == NULL) {
            plan_not_applied(a->plan, "%s: %s%s", access_names_describe(&names).text, reason, detail);
            names.count = 0;
        }
    }
}

static void report_others(const struct admission *a, const json_t *chosen)
{
    for (EACH_MEMBER(policy, a->left_out))
        for (EACH_MEMBER(i, json_object_iter_value(policy)))
            report(a, json_object_iter_value(i), json_object_iter_key(i), "");

    for (EACH_MEMBER(i, a->sets))
        if (json_object_iter_value(i) != chosen)
            report(a, waiting_in(json_object_iter_value(i)),
                   "the values differ in more than PCRs 8 and 9, as those of a stolen host might. If you know why, run "
                   "`enfilade plan --admit NAME` once this change is applied. They are ",
                   json_object_iter_key(i));
}

/* ---- editing the policies */

/* Gives the draft the rules `before` with the first `count` workloads. ERR_CONFIG if they have no room. */
static int add_first(const struct admission *a, struct planned_policy *draft, const json_t *before, json_t *workloads,
                     size_t count, struct err *err)
{
    json_auto_t *first = json_copy(workloads);
    size_t position = 0;
    for (EACH_MEMBER(i, workloads))
        if (position++ >= count)
            (void)json_object_del(first, json_object_iter_key(i));

    json_auto_t *rules = json_deep_copy(before);
    if (first == NULL || !pcr_alternatives_add(rules, first))
        return err_nomem(err);
    return policy_draft_replace(&draft->document, rules, a->plan->now_ms, err);
}

/* Tries all workloads, and then searches for the largest number of them that has room. */
static int add_fitting(struct admission *a, struct planned_policy *draft, json_t *workloads, struct err *err)
{
    const json_t *before = tree_of(a, draft->document);
    const size_t total = json_object_size(workloads);
    struct err why = {0};
    size_t fitting = 0, too_many = total + 1;
    for (size_t count = total; count > fitting; count = (fitting + too_many) / 2) {
        if (add_first(a, draft, before, workloads, count, &why) == 0)
            fitting = count;
        else if (why.code == ERR_NOMEM)
            return err_nomem(err);
        else
            too_many = count;
    }
    if (fitting == total)
        return 0;
    if (fitting == 0 || !plan_policy_differs(a->plan, draft))
        return err_set(err, ERR_CONFIG, "%s has no room for the new values. " PCR_ROOM_ADVICE ". The limit here: %s",
                       draft->path.text, why.text);

    json_auto_t *rest = json_copy(workloads);
    for (EACH_MEMBER(i, workloads))
        if (pcr_alternatives_check(tree_of(a, draft->document), json_object_iter_key(i), json_object_iter_value(i),
                                   NULL) != PCR_NEEDS_COPY)
            (void)json_object_del(rest, json_object_iter_key(i));
    report(a, rest, draft->path.text, " has no room for the new values. " PCR_ROOM_ADVICE);
    return 0;
}

static int edit_policy(struct admission *a, struct planned_policy *draft, json_t *workloads, struct err *err)
{
    const json_t *before = tree_of(a, draft->document);
    TRY(add_fitting(a, draft, workloads, err));
    const json_t *after = tree_of(a, draft->document);
    draft->is_admitting |= !json_equal(before, after);
    if (!draft->is_admitting || !plan_has_files(a->plan))
        return 0;

    buf_done(&draft->unwritten);
    buf_init(&draft->unwritten, NOTE_MAX);
    if (strcasecmp(strrchr(draft->path.text, '.'), ".json") == 0) {
        policy_body_dump(after, JSON_INDENT(2), &draft->unwritten);
        buf_str(&draft->unwritten, "\n");
    } else {
        policy_draft_write(draft->document, &draft->unwritten);
    }
    return buf_ok(&draft->unwritten) ? 0 : err_nomem(err);
}

/* ---- the other policies of these workloads */

struct spreading {
    struct admission *admission;
    const struct prefix_policies *in_force;
    json_t *signers; /* {PREFIX: true}: an owner of each signs the policies that have refused */
    json_t *sources; /* {WORKLOAD: {POLICY: [its entries there, its new values]}}, for those policies */
    json_t *others;  /* {POLICY: {WORKLOAD: its new values}} */
};

static void add_source(struct spreading *k, const struct planned_policy *draft, json_t *workloads)
{
    const struct planning *p = k->admission->plan;
    const struct document *current = prefix_policies_find(k->in_force, draft->document->name);
    if (current == NULL || !plan_policy_differs(p, draft))
        return;

    const struct root *root = &plan_final_root(p)->root;
    for (size_t i = 0; i < root->owner_count; i++)
        if (policy_approvers_needs_owner(draft->document, &root->owners[i]))
            merge(k->admission, k->signers, json_pack("{sb}", root->owners[i].prefix, true));

    json_auto_t *entries = policy_entries_list(current);
    for (EACH_MEMBER(i, workloads)) {
        const char *name = json_object_iter_key(i);
        json_t *list = json_object_get(entries, name), *values = json_object_iter_value(i);
        const bool had_room =
            pcr_alternatives_check(tree_of(k->admission, draft->document), name, values, NULL) == PCR_HAS_COPY;
        if (json_array_size(list) > 0 && had_room)
            merge(k->admission, k->sources, json_pack("{s{s[OO]}}", name, current->name, list, values));
    }
}

/* The next version would otherwise bring an owner's signature to rules that only the policy role has written. */
static bool is_signed_by_owners(const struct prefix_policies *s, const struct prefix_policy *policy)
{
    for (const struct root_owner *o = s->root->owners; o != NULL && o < s->root->owners + s->root->owner_count; o++)
        if (policy_approvers_needs_owner(policy->document, o) && !prefix_policies_is_signed(s, policy, o))
            return false;
    return true;
}

/* A policy follows one that has refused the workload if both name it, with the same values so far. */
static void add_if_alike(struct spreading *k, const struct prefix_policy *other)
{
    const struct planning *p = k->admission->plan;
    const struct document *policy = other->document;
    if (other->claim.is_old || plan_find_policy(p, policy->name) == NULL || !is_signed_by_owners(k->in_force, other) ||
        plan_signers_needs_more(p, k->signers, policy))
        return;

    json_auto_t *entries = policy_entries_list(policy);
    for (EACH_MEMBER(w, k->sources)) {
        const char *name = json_object_iter_key(w);
        if (json_object_get(json_object_iter_value(w), policy->name) != NULL)
            continue;

        for (EACH_MEMBER(i, json_object_iter_value(w))) {
            const json_t *source = json_object_iter_value(i);
            if (policy_entries_have_same_pcrs(json_array_get(source, 0), json_object_get(entries, name)))
                merge(k->admission, k->others, json_pack("{s{sO}}", policy->name, name, json_array_get(source, 1)));
        }
    }
}

static bool is_further_signer(void *spreading, const struct document *policy, const struct root_owner *o)
{
    const struct spreading *k = spreading;
    return json_object_get(k->others, policy->name) != NULL && !plan_signers_include(k->admission->plan, k->signers, o);
}

static void leave_policy(void *spreading, const struct prefix_version *v)
{
    (void)json_object_del(((struct spreading *)spreading)->others, v->policy->name);
}

/* This policy's own refusal, such as one of an earlier boot, then no longer matters. */
static void edit_other(struct admission *a, const char *policy, json_t *workloads)
{
    const int rc = edit_policy(a, plan_find_policy(a->plan, policy), workloads, &(struct err){0});
    a->has_failed |= rc == ERR_NOMEM;
    if (rc != 0)
        return;

    for (EACH_MEMBER(reason, json_object_get(a->left_out, policy)))
        for (EACH_MEMBER(i, workloads))
            (void)json_object_del(json_object_iter_value(reason), json_object_iter_key(i));
}

/* An old policy may have missed earlier updates, so it is enough that it names the workload. */
static void edit_old_policy(struct admission *a, const char *policy, const char *own, json_t *admitted)
{
    const struct document *old = plan_find_policy(a->plan, policy)->document;
    json_auto_t *entries = policy_entries_list(old), *workloads = json_object();
    for (EACH_MEMBER(i, admitted))
        if (json_array_size(json_object_get(entries, json_object_iter_key(i))) > 0)
            (void)json_object_set(workloads, json_object_iter_key(i), json_object_iter_value(i));
    if (json_object_size(workloads) == 0)
        return;

    /* A workload for which the trial has no room is compared with its present entries, which the edit would copy. */
    struct planned_policy trial = {.document = document_ref((struct document *)old)};
    for (size_t count = json_object_size(workloads); count > 0; count /= 2)
        if (add_first(a, &trial, tree_of(a, old), workloads, count, &(struct err){}) == 0)
            break;

    for (EACH_MEMBER(i, admitted))
        if (!policy_demands_includes(trial.document, plan_find_policy(a->plan, own)->document, json_object_iter_key(i)))
            (void)json_object_del(workloads, json_object_iter_key(i));
    document_unref(trial.document);
    if (json_object_size(workloads) > 0)
        edit_other(a, policy, workloads);
}

/* `edited` is {POLICY: {WORKLOAD: its new values}}. */
static void edit_old_policies(struct admission *a, json_t *edited)
{
    json_auto_t *prefixes = json_object();
    for (EACH_MEMBER(i, edited)) {
        const struct planned_policy *draft = plan_find_policy(a->plan, json_object_iter_key(i));
        const struct policy_prefix claim = policy_prefix_of(draft->document);
        if (policy_prefix_is_own(&claim) && plan_policy_differs(a->plan, draft))
            merge(a, prefixes, json_pack("{sb}", claim.text, true));
    }

    json_auto_t *old_policies = plan_old_policies_find(a->plan, prefixes);
    for (EACH_MEMBER(i, old_policies)) {
        const char *own = json_string_value(json_object_iter_value(i));
        edit_old_policy(a, json_object_iter_key(i), own, json_object_get(edited, own));
    }
}

/* Nothing here can fail the plan but a lack of memory. The description names the policies that are left. */
static int spread(struct admission *a, json_t *refusing, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies in_force;
    prefix_policies_open(&in_force, a->plan->live->shelf);
    json_auto_t *signers = json_object(), *sources = json_object(), *others = json_object();
    struct spreading k = {a, &in_force, signers, sources, others};

    for (EACH_MEMBER(i, refusing))
        add_source(&k, plan_find_policy(a->plan, json_object_iter_key(i)), json_object_iter_value(i));
    for (size_t i = 0; i < in_force.count; i++)
        add_if_alike(&k, &in_force.at[i]);

    /* The owner of another prefix must sign too if it has versions under the policy. */
    const struct policy_prefixes_search search = {&in_force, 1, false, is_further_signer, leave_policy, &k};
    if (policy_prefixes_find(a->plan->live->remote, &search, &(struct err){0}) != 0)
        (void)json_object_clear(others);

    for (EACH_MEMBER(i, others))
        edit_other(a, json_object_iter_key(i), json_object_iter_value(i));
    merge(a, others, json_incref(refusing));
    edit_old_policies(a, others);
    return a->has_failed ? err_nomem(err) : 0;
}

static int edit_policies(struct admission *a, json_t *refusing, struct err *err)
{
    for (EACH_MEMBER(i, refusing))
        TRY(edit_policy(a, plan_find_policy(a->plan, json_object_iter_key(i)), json_object_iter_value(i), err));
    return spread(a, refusing, err);
}

static int admit(struct admission *a, struct err *err)
{
    struct planning *p = a->plan;
    TRY(revoked_check_device(p->status, bytes_str(p->options->admits), err));
    TRY(devices_each(plan_current(p, DOCUMENT_INVENTORY), add_if_matching, a, err));
    if (json_object_size(a->keys) == 0)
        return err_set(err, ERR_USAGE, "--admit: no workload that matches this name or pattern is enrolled with a TPM");

    ask_nodes(a);
    const json_t *chosen = choose_set(a);
    if (a->has_failed)
        return err_nomem(err);

    const int rc = chosen != NULL ? edit_policies(a, json_object_get(chosen, "policies"), err) : 0;
    report_others(a, chosen);
    if (chosen == NULL)
        return err_set(
            err, ERR_EVIDENCE,
            "nothing to admit: that needs a refusal of the last 24 hours, in which nodes of two operators saw "
            "the same new PCR values from the enrolled TPM of %s. "
            "`enfilade audit explain --workload NAME` shows the latest refusal",
            p->options->admits);

    return rc;
}

int plan_admit(struct planning *p, struct err *err)
{
    if (p->live->remote == NULL)
        return err_set(err, ERR_USAGE, "--admit must ask the nodes, so it needs a connection");

    struct admission a = {.plan = p};
    json_auto_t *tables = json_pack("[{}{}{}{}{}]");
    if (json_unpack(tables, "[ooooo]", &a.keys, &a.refusals, &a.sets, &a.left_out, &a.trees) != 0)
        return err_nomem(err);
    return admit(&a, err);
}
