/* plan_enter: admits the workloads of `enfilade add` to the policies that its --for names.
 *
 * A new workload brings its PCR values in its request. An enrolled one keeps those that another policy has for it.
 * If it now brings a TPM or further PCRs, its weaker entries leave in the same change. */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/factors/device.h"
#include "common/factors/leaves.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_alternatives.h"
#include "orchestrator/admin/analysis/policy_demands.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/analysis/policy_fleet.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/plan/plan_fleets.h"
#include "orchestrator/admin/commands/plan/plan_further.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "orchestrator/admin/commands/plan/plan_old_policies.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"
#include <stdio.h>
#include <string.h>

struct newcomer {
    const struct planning *plan;
    struct device device;
    json_t *reported;   /* the values of its request, or NULL without one */
    json_t *sources;    /* {POLICY: [EVIDENCE]} */
    const char *chosen; /* the source that the arguments name, or "" */
    bool is_enrolled, may_be_weaker;
    bool follows_own; /* the draft gets what the prefix's own policy has for it */
};

static void newcomer_done(struct newcomer *n)
{
    json_decref(n->reported);
    json_decref(n->sources);
}

/* ---- the evidence of an enrolled workload */

/* The policy role alone can publish a policy, and could otherwise choose the values that an owner then signs. */
static bool is_signed_by_owner(const struct prefix_policies *s, const struct prefix_policy *p)
{
    for (size_t i = 0; i < s->root->owner_count; i++)
        if (prefix_policies_is_signed(s, p, &s->root->owners[i]))
            return true;
    return mutant("SOURCE_SIGNED");
}

/* These keys make a factor accept more, which the next policy's owners have not chosen. */
static bool has_exceptions(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *evidence = json_array_get(list, i);
        if (json_object_get(evidence, "allow") != NULL || json_object_get(evidence, "ak_roots") != NULL)
            return true;
    }
    return false;
}

/* Returns {WORKLOAD: {POLICY: [EVIDENCE]}} for the workloads of the arguments. */
static json_t *list_sources(const struct planning *p)
{
    CLEANUP(prefix_policies_done) struct prefix_policies in_force;
    prefix_policies_open(&in_force, p->live->shelf);

    json_t *sources = json_object();
    for (size_t i = 0; i < in_force.count; i++) {
        const struct document *policy = in_force.at[i].document;
        if (in_force.at[i].claim.is_old) /* it may have missed the workload's updates */
            continue;

        json_auto_t *entries = NULL;
        for (EACH_MEMBER(w, p->options->access->entering)) {
            const char *name = json_object_iter_key(w);
            if (entries == NULL && bytes_contain(policy->text, name))
                entries = is_signed_by_owner(&in_force, &in_force.at[i]) ? policy_entries_list(policy) : json_object();

            json_t *list = json_object_get(entries, name);
            if (json_array_size(list) == 0 || has_exceptions(list))
                continue;
            json_auto_t *part = json_pack("{s{sO}}", name, policy->name, list);
            (void)json_object_update_recursive(sources, part);
        }
    }
    return sources;
}

/* The line of a workload that has been updated since still has the values of its enrolment. */
static bool repeats_source(const struct newcomer *n)
{
    for (EACH_MEMBER(i, n->sources))
        for (size_t k = 0; k < json_array_size(json_object_iter_value(i)); k++) {
            json_auto_t *values = pcr_factors_values(json_array_get(json_object_iter_value(i), k));
            if (json_equal(values, n->reported))
                return true;
        }
    return false;
}

/* *ret is borrowed, and NULL if no policy has values for the workload. */
static int choose_source(const struct newcomer *n, json_t **ret, struct err *err)
{
    const char *name = n->device.id;
    if (n->chosen[0] != '\0') {
        *ret = json_object_get(n->sources, n->chosen);
        if (*ret == NULL)
            return err_set(err, ERR_CONFIG, "no signed policy %s names %s with PCR values that can be copied",
                           n->chosen, name);
        return 0;
    }

    struct description policies = {""};
    bool is_agreed = true;
    *ret = json_object_iter_value(json_object_iter(n->sources));
    for (EACH_MEMBER(i, n->sources)) {
        description_add(&policies, ", ", "%s", json_object_iter_key(i));
        is_agreed &= policy_entries_have_same_pcrs(*ret, json_object_iter_value(i));
    }
    if (!is_agreed)
        return err_set(err, ERR_CONFIG,
                       "the policies %.300s have different PCR values for %s. Choose one under which it opens secrets "
                       "now, as in --workloads %s=%s",
                       policies.text, name, name, json_object_iter_key(json_object_iter(n->sources)));
    return 0;
}

/* ---- editing one policy */

/* A full policy loses the revoked workloads, and the earlier values of this one. */
static bool gives_room(const void *newcomer, const char *name)
{
    const struct newcomer *n = newcomer;
    for (size_t i = 0; i < n->plan->revocation_count; i++)
        if (str_equal(n->plan->revocations[i].name, name))
            return true;
    return (n->reported != NULL && str_equal(name, n->device.id)) ||
           revoked_check_device(n->plan->status, bytes_str(name), NULL) == ERR_REVOKED;
}

static int edit(const struct newcomer *n, struct pcr_newcomer entry, struct planned_policy *draft, struct err *err)
{
    struct err why = {0};
    for (int attempt = 0; attempt < 2; attempt++) {
        json_auto_t *rules = policy_draft_tree(draft->document);
        entry.must_leave = attempt > 0 ? gives_room : NULL;
        if (!policy_entries_open_placeholder(rules))
            return err_nomem(err);
        TRY(pcr_alternatives_enter(rules, &entry, err));
        if (!policy_entries_close_placeholder(rules))
            return err_nomem(err);

        if (policy_draft_replace(&draft->document, rules, n->plan->now_ms, &why) == 0)
            return 0;
        if (why.code == ERR_NOMEM)
            return err_nomem(err);
    }
    return err_set(err, ERR_CONFIG, "it has no room (%.200s). " PCR_ROOM_ADVICE, why.text);
}

static bool admits_by_name(const struct newcomer *n, const struct document *policy, const json_t *values)
{
    return access_workloads_needs_name(&policy->policy, &n->device) &&
           access_workloads_match(&policy->policy, &n->device, values) == ADMITTED_YES;
}

/* `source` is the factor from which the values come, or NULL. */
static int enter_values(const struct newcomer *n, json_t *values, json_t *source, struct planned_policy *draft,
                        struct err *err)
{
    if (admits_by_name(n, draft->document, values))
        return 0;
    TRY(edit(n, (struct pcr_newcomer){n->device.id, values, source, n->may_be_weaker, .arg = n}, draft, err));

    const bool is_for_guests = policy_devices_admission(draft->document, n->device.id) == DEVICE_IGNORED;
    const enum admitted needed = is_for_guests ? ADMITTED_YES : ADMITTED_PERHAPS;
    if (access_workloads_match(&draft->document->policy, &n->device, values) < needed)
        return err_set(err, ERR_CONFIG, "it asks for other evidence than the workload has enrolled with");
    return 0;
}

static int enter_source(const struct newcomer *n, const json_t *source, struct planned_policy *draft, struct err *err)
{
    for (size_t i = 0; i < json_array_size(source); i++) {
        json_auto_t *values = pcr_factors_values(json_array_get(source, i));
        TRY(enter_values(n, values, json_array_get(source, i), draft, err));
    }
    return 0;
}

static int enter_without_source(const struct newcomer *n, struct planned_policy *draft, struct err *err)
{
    json_auto_t *entries = policy_entries_list(draft->document);
    const bool is_named = json_object_get(entries, n->device.id) != NULL; /* without evidence, although it has a TPM */
    if (!is_named && access_workloads_needs_name(&draft->document->policy, &n->device))
        return 0;

    const bool has_hardware = !bytes_is_zero(BYTES_OF(n->device.ak_hash)) || n->device.chip_id_len > 0;
    if (has_hardware && !n->may_be_weaker)
        return err_set(err, ERR_EVIDENCE,
                       "no signed policy names it with PCR values. Run `enfilade enroll INVITATION` there again, and "
                       "give the line that it prints");

    json_auto_t *none = json_object();
    return enter_values(n, none, NULL, draft, err);
}

/* ---- a stricter enrolment */

static struct description list_patterns(const struct policy *policy, const char *workload)
{
    json_auto_t *patterns = json_object();
    for (size_t i = 0; i < policy->stage_count; i++) {
        const struct factor *leaves[FACTOR_LEAVES_MAX];
        for (size_t k = factors_leaves(&policy->stages[i].factors, leaves); k-- > 0;) {
            const struct device_name_terms *t = leaves[k]->terms;
            for (size_t m = 0; leaves[k]->type == &device_name_factor && m < t->count; m++)
                if (t->patterns[m].has_star && device_pattern_matches(&t->patterns[m], workload))
                    (void)json_object_update_new(
                        patterns, json_pack("{s++b}", t->patterns[m].head, "*", t->patterns[m].tail, true));
        }
    }

    struct description text = {""};
    for (EACH_MEMBER(i, patterns))
        description_add(&text, " or ", "the pattern %s", json_object_iter_key(i));
    return text;
}

/* Takes the `source` factors if there are any, and otherwise the request. An old or further policy need not ask for
 * more than the owners have accepted in the prefix's own. */
static int replace_weaker(const struct newcomer *n, const json_t *source, struct planned_policy *draft, struct err *err)
{
    json_t *factor = pcr_factors_fewest(source);
    json_auto_t *values = factor != NULL ? pcr_factors_values(factor) : json_incref(n->reported);
    const uint32_t pcrs = pcr_factors_bits(values);
    const bool has_tpm = factor != NULL || pcrs != 0;

    /* A policy that was written for a machine before its enrolment keeps the PCRs that its author has chosen. */
    if (!has_tpm || !access_workloads_passes_with_less(&draft->document->policy, &n->device, n->is_enrolled ? pcrs : 0))
        return 0;

    /* Unless an enrolled workload asks for more, a pattern is simply how this policy admits its workloads. */
    json_auto_t *entries = policy_entries_list(draft->document);
    const bool asks_for_more = n->is_enrolled && (n->reported != NULL || n->chosen[0] != '\0' || n->follows_own);
    if (!asks_for_more && json_object_get(entries, n->device.id) == NULL)
        return 0;

    struct err why = {0};
    const bool may_be_weaker = n->may_be_weaker || n->follows_own || policy_prefix_of(draft->document).is_old;
    const int rc = edit(
        n, (struct pcr_newcomer){n->device.id, values, factor, may_be_weaker, .replaces = true, .arg = n}, draft, &why);
    if (rc == ERR_NOMEM)
        return err_nomem(err);
    if (n->may_be_weaker || !access_workloads_passes_with_less(&draft->document->policy, &n->device, pcrs))
        return 0;

    const struct description patterns = list_patterns(&draft->document->policy, n->device.id);
    if (patterns.text[0] == '\0' && rc == ERR_EVIDENCE)
        return err_set(err, rc, "%s", why.text);
    if (patterns.text[0] == '\0' && rc != 0)
        return err_set(err, ERR_EVIDENCE, "%s. " PLAN_BY_HAND, why.text);
    return err_set(err, ERR_EVIDENCE,
                   "%.200s would still admit it without its TPM or some of its PCRs. Change that first. " PLAN_BY_HAND,
                   patterns.text[0] != '\0' ? patterns.text
                                            : "an alternative without its name, or with other conditions,");
}

/* ---- a prefix's own policy */

static int explain(const struct newcomer *n, const char *policy, const struct err *why, struct err *err)
{
    const struct description label = plan_targets_label(n->plan, policy);
    if (why->code == ERR_EVIDENCE)
        return err_set(err, ERR_CONFIG, "%s cannot enter %s: %s. To admit it as it is, add --weaker-evidence %s",
                       n->device.id, label.text, why->text, n->device.id);
    return err_set(err, why->code, "%s cannot enter %s: %s. " PLAN_BY_HAND, n->device.id, label.text, why->text);
}

static void hint_at_other_values(const struct newcomer *n, const char *policy, const json_t *own)
{
    for (EACH_MEMBER(i, n->sources))
        if (!policy_entries_have_same_pcrs(own, json_object_iter_value(i))) {
            (void)fprintf(stderr,
                          "enfilade: policy %s names %s already. To add the PCR values that policy %s has for it, give "
                          "--workloads %s=%s\n",
                          policy, n->device.id, json_object_iter_key(i), n->device.id, json_object_iter_key(i));
            return;
        }
}

static bool ignores_tpm(const struct newcomer *n, const struct document *policy)
{
    return !bytes_is_zero(BYTES_OF(n->device.ak_hash)) &&
           access_workloads_passes_with_less(&policy->policy, &n->device, 0);
}

static int enter(const struct newcomer *n, const json_t *source, struct planned_policy *draft, struct err *err)
{
    TRY(replace_weaker(n, source, draft, err));
    if (source != NULL)
        return enter_source(n, source, draft, err);
    if (n->reported != NULL)
        return enter_values(n, n->reported, NULL, draft, err);
    return enter_without_source(n, draft, err);
}

static int enter_policy(const struct newcomer *n, struct planned_policy *draft, struct err *err)
{
    if (policy_fleet_is_in(&draft->document->policy))
        return err_set(err, ERR_CONFIG, "%s cannot enter %s, which admits a fleet. " PLAN_FLEETS_RULE, n->device.id,
                       plan_targets_label(n->plan, draft->document->name).text);

    json_auto_t *entries = n->reported == NULL ? policy_entries_list(draft->document) : NULL;
    const json_t *own = json_object_get(entries, n->device.id);
    if (own != NULL && n->chosen[0] == '\0' && !ignores_tpm(n, draft->document)) {
        hint_at_other_values(n, draft->document->name, own);
        return 0;
    }

    json_t *source = NULL;
    const bool is_known = json_object_get(n->sources, draft->document->name) != NULL;
    if (n->reported == NULL || n->chosen[0] != '\0' || (!is_known && repeats_source(n)))
        TRY(choose_source(n, &source, err));

    struct err why = {0};
    return enter(n, source, draft, &why) == 0 ? 0 : explain(n, draft->document->name, &why, err);
}

/* ---- the old policies of a prefix */

/* The proposer may see another prefix's versions that this signer cannot. */
static bool is_proposed(const struct newcomer *n, const char *policy)
{
    const struct change *c = n->plan->options->proposal;
    if (c == NULL)
        return true;

    const struct document *next = change_find(c, c->phase_count, DOCUMENT_POLICY, policy);
    json_auto_t *entries = policy_entries_list(next);
    return next != change_find(c, 0, DOCUMENT_POLICY, policy) && json_object_get(entries, n->device.id) != NULL;
}

/* Gives the old policy what the prefix's own one accepts of the workload. Returns false if it must stay as it was. */
static bool copy_entry(struct newcomer admitted, const struct document *own, struct planned_policy *old)
{
    const struct newcomer *n = &admitted;
    admitted.may_be_weaker = true; /* the owners have accepted this evidence for the prefix */

    json_auto_t *entries = policy_entries_list(own), *none = json_object();
    const json_t *source = json_object_get(entries, n->device.id);
    struct err why = {0};
    if (!json_is_array(source))
        return false;
    if ((json_array_size(source) > 0 ? enter_source(n, source, old, &why) : enter_values(n, none, NULL, old, &why)) !=
        0)
        return false;

    return policy_demands_includes(old->document, own, n->device.id);
}

/* The description names an old policy that is left out. */
static void enter_old_policy(const struct newcomer *n, struct planned_policy *old, const struct planned_policy *own)
{
    if (!is_proposed(n, old->document->name))
        return;

    struct planned_policy trial = {.document = document_ref(old->document)};
    if (copy_entry(*n, own->document, &trial) && trial.document != old->document) {
        document_unref(old->document);
        old->document = document_ref(trial.document);
    }
    document_unref(trial.document);
}

/* Like a removal, this also reaches the old policies that are halted or need a further signer, because the prefix's
 * stored versions would otherwise stay open to a copied key or another kernel. */
static int tighten_old_policy(const struct newcomer *n, struct planned_policy *old, const struct planned_policy *own,
                              struct err *err)
{
    struct err why = {0};
    json_auto_t *entries = policy_entries_list(own->document);
    if (replace_weaker(n, json_object_get(entries, n->device.id), old, &why) != 0)
        return explain(n, old->document->name, &why, err);
    return 0;
}

/* ---- the further policies of a prefix */

struct newcomers {
    struct newcomer *at;
    size_t count;
};

static void newcomers_done(struct newcomers *all)
{
    for (size_t i = 0; i < all->count; i++)
        newcomer_done(&all->at[i]);
}

struct stricter {
    const struct newcomers *all;
    json_t *entries; /* of the prefix's own policy, only for the workloads that it checks more strictly from now on */
};

static uint32_t demanded_pcrs(const json_t *entry)
{
    return pcr_factors_listed(pcr_factors_fewest(entry));
}

/* A further policy may check less on purpose, so it stays as it is if a workload only gains a prefix or a kernel. */
static bool is_stricter(const struct newcomer *n, const struct document *before, const json_t *entry)
{
    if (!n->is_enrolled || n->may_be_weaker || pcr_factors_fewest(entry) == NULL)
        return false;
    if (before == NULL || access_workloads_match(&before->policy, &n->device, NULL) == ADMITTED_NO)
        return n->reported != NULL;
    return access_workloads_passes_with_less(&before->policy, &n->device, demanded_pcrs(entry));
}

/* A policy for guests does not ask for the workload's key, so a copy of that key gains nothing there. */
static bool checks_less(const struct stricter *s, const struct newcomer *n, const struct document *policy)
{
    const json_t *entry = json_object_get(s->entries, n->device.id);
    return entry != NULL && access_workloads_passes_with_less(&policy->policy, &n->device, demanded_pcrs(entry)) &&
           policy_devices_admission(policy, n->device.id) == DEVICE_ADMITTED;
}

static const char *find_less_checked(void *stricter, const struct document *policy, const struct document *envelope)
{
    const struct stricter *s = stricter;
    const struct envelope *e = envelope != NULL ? &envelope->envelope : NULL;
    const struct admission_question q = {&policy->policy, e, .assumes_conditions = true};
    for (const struct newcomer *n = s->all->at; n < s->all->at + s->all->count; n++)
        if (checks_less(s, n, policy) && admission_may_open(&q, &n->device))
            return n->device.id;
    return NULL;
}

static int tighten_further(void *stricter, struct planned_policy *draft, struct err *err)
{
    const struct stricter *s = stricter;
    for (size_t i = 0; i < s->all->count; i++) {
        struct newcomer n = s->all->at[i];
        if (!checks_less(s, &n, draft->document))
            continue;

        struct err why = {};
        const json_t *entry = json_object_get(s->entries, n.device.id);
        n.follows_own = true;
        if (replace_weaker(&n, entry, draft, &why) != 0)
            return err_set(err, why.code == ERR_EVIDENCE ? ERR_CONFIG : why.code,
                           "policy %s cannot be made as strict for %s as its prefix's: %s. To leave it as it is, add "
                           "--weaker-evidence %s",
                           draft->document->name, n.device.id, why.text, n.device.id);

        n.may_be_weaker = true; /* the owners have accepted this evidence for the prefix */
        if (enter_source(&n, entry, draft, &why) != 0)
            return explain(&n, draft->document->name, &why, err);
    }
    return 0;
}

static const struct planned_policy *find_own(const struct planning *p, const struct root_owner *o)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s = {};
    plan_targets_open_policies(p, &s);
    return plan_targets_resolve(p, &s, o->prefix);
}

static int tighten_prefix(struct planning *p, const struct root_owner *o, const struct newcomers *all,
                          const struct plan_targets *done, struct err *err)
{
    const struct planned_policy *own = find_own(p, o);
    if (own == NULL)
        return 0;

    const struct document *before = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(own->document->name));
    json_auto_t *entries = policy_entries_list(own->document), *chosen = json_object();
    for (const struct newcomer *n = all->at; n < all->at + all->count; n++)
        if (is_stricter(n, before, json_object_get(entries, n->device.id)))
            (void)json_object_set(chosen, n->device.id, json_object_get(entries, n->device.id));
    if (json_object_size(chosen) == 0)
        return 0;

    struct stricter s = {all, chosen};
    const struct plan_tightening t = {
        find_less_checked,
        tighten_further,
        &s,
        "open",
        "That policy checks less of the workload than it has enrolled. To accept that, name it with --weaker-evidence",
        done};
    return plan_further_tighten(p, o, &t, err);
}

/* ---- all workloads */

struct destinations {
    struct plan_targets targets, with_old;
    json_t *following; /* from plan_old_policies_find */
};

/* Returns the target whose prefix has this old policy, or NULL. */
static const struct planned_policy *find_successor(const struct plan_targets *targets, const struct document *old)
{
    const struct policy_prefix claim = policy_prefix_of(old);
    for (size_t i = 0; claim.is_old && i < targets->count; i++) {
        const struct policy_prefix other = policy_prefix_of(targets->at[i]->document);
        if (policy_prefix_is_own(&other) && str_equal(other.text, claim.text))
            return targets->at[i];
    }
    return NULL;
}

static int newcomer_init(struct newcomer *n, const struct planning *p, size_t index, json_t *sources, struct err *err)
{
    const struct plan_access *access = p->options->access;
    const char *name = p->file->workloads[index].name;
    *n = (struct newcomer){.plan = p,
                           .chosen = json_string_value(json_object_get(access->entering, name)),
                           .may_be_weaker = json_object_get(access->weaker, name) != NULL};

    /* What the policies have under the name of a new workload was meant for an earlier one. */
    n->is_enrolled = devices_by_id(plan_current(p, DOCUMENT_INVENTORY), bytes_str(name), &n->device, NULL) == 0;
    if (n->is_enrolled)
        n->sources = json_incref(json_object_get(sources, name));

    const struct join_request *q = &p->requests[index];
    if (q->body.len > 0) {
        n->device = q->device;
        n->reported = pcr_factors_enrolled(buf_view(&q->evidence));
    } else if (!n->is_enrolled) {
        return err_set(err, ERR_NOT_FOUND, "workload %s is not enrolled, and has no request", name);
    }
    return 0;
}

static int enter_workload(const struct newcomer *n, const struct destinations *to, struct err *err)
{
    for (size_t i = 0; i < to->targets.count; i++)
        TRY(enter_policy(n, to->targets.at[i], err));
    for (size_t i = 0; i < to->with_old.count; i++) {
        const struct planned_policy *own = find_successor(&to->targets, to->with_old.at[i]->document);
        if (own != NULL)
            TRY(tighten_old_policy(n, to->with_old.at[i], own, err));
    }
    for (EACH_MEMBER(i, to->following))
        enter_old_policy(n, plan_find_policy(n->plan, json_object_iter_key(i)),
                         plan_find_policy(n->plan, json_string_value(json_object_iter_value(i))));
    return 0;
}

/* A missing request also prevents a first policy, so it is reported before anything else. */
static int fetch_requests(const struct planning *p, struct err *err)
{
    const struct file_member *all = p->file->workloads;
    for (size_t i = 0; i < p->file->workloads_count; i++) {
        if (all[i].fingerprint == NULL)
            continue;
        if (revoked_check_device(p->status, bytes_str(all[i].name), NULL) == ERR_REVOKED)
            return err_set(err, ERR_CONFIG, "workload %s is revoked; enrol the host under another name", all[i].name);
        if (p->requests[i].body.len == 0)
            TRY(plan_fetch(p, JOIN_WORKLOAD, all[i].name, all[i].fingerprint, &p->requests[i], err));
    }
    return 0;
}

int plan_enter(struct planning *p, struct err *err)
{
    const struct plan_access *access = p->options->access;
    if (access == NULL || json_object_size(access->entering) == 0)
        return 0;

    struct destinations to;
    TRY(fetch_requests(p, err));
    TRY(plan_targets_find(p, &to.targets, err));
    TRY(plan_targets_find_with_old(p, &to.with_old, err));
    TRY(plan_reuse_workloads(p, &to.targets, err));

    json_auto_t *following = plan_old_policies_find(p, access->targets);
    for (size_t i = 0; i < to.targets.count; i++)
        (void)json_object_del(following, to.targets.at[i]->document->name);
    to.following = following;

    json_auto_t *sources = list_sources(p);
    CLEANUP(newcomers_done) struct newcomers all = {};
    all.at = alloc_in(&p->memory, json_object_size(access->entering), sizeof(*all.at));
    for (size_t i = 0; i < p->file->workloads_count; i++) {
        if (json_object_get(access->entering, p->file->workloads[i].name) == NULL)
            continue;

        struct newcomer *n = &all.at[all.count++];
        TRY(newcomer_init(n, p, i, sources, err));
        TRY(enter_workload(n, &to, err));
    }

    const struct root *root = &plan_final_root(p)->root;
    for (size_t i = 0; i < root->owner_count; i++)
        if (json_object_get(access->targets, root->owners[i].prefix) != NULL)
            TRY(tighten_prefix(p, &root->owners[i], &all, &to.with_old, err));
    return 0;
}
