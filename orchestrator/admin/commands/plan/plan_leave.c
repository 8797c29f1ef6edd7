/* plan_leave: takes the workloads of `enfilade remove --for` out of policies, if that really ends their access. */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/analysis/policy_prefixes.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"
#include <inttypes.h>
#include <stdio.h>

#define SECRETS_SHOWN 20u

int plan_leave_policy(const struct planning *p, const char *workload, struct planned_policy *draft, struct err *err)
{
    json_auto_t *rules = policy_draft_tree(draft->document);
    if (!policy_entries_remove(rules, workload))
        return err_nomem(err);
    return policy_draft_replace(&draft->document, rules, p->now_ms, err);
}

static int leave_policy(const struct planning *p, const struct device *d, struct planned_policy *draft, struct err *err)
{
    TRY(plan_leave_policy(p, d->id, draft, err));
    if (access_workloads_match(&draft->document->policy, d, NULL) == ADMITTED_NO)
        return 0;
    return err_set(err, ERR_CONFIG,
                   "policy %s would still admit %s, by a pattern or without asking for its name. Edit that policy, or "
                   "revoke the workload with `enfilade remove %s`. " PLAN_BY_HAND,
                   draft->document->name, d->id, d->id);
}

/* ---- versions under other policies */

struct search {
    const struct root_owner *owner;
    const struct device *device;
    json_t *found; /* {"SECRET under policy POLICY": the highest version} */
};

static bool admits(const struct policy *policy, const struct device *d)
{
    return access_workloads_match(policy, d, NULL) != ADMITTED_NO;
}

static bool is_open(void *search, const struct document *policy, const struct root_owner *o)
{
    const struct search *s = search;
    return o == s->owner && admits(&policy->policy, s->device) && !mutant("LEAVE_VERSIONS");
}

static void note_version(void *search, const struct prefix_version *v)
{
    const struct search *s = search;
    const struct document *d = v->envelope;
    const struct policy *policy = &v->policy->policy;
    if (!admission_may_open(&(struct admission_question){policy, &d->envelope, .assumes_conditions = true}, s->device))
        return;

    const struct description what = printed_text("%s under policy %s", d->envelope.secret_name, policy->name);
    if ((uint64_t)json_integer_value(json_object_get(s->found, what.text)) < d->version)
        (void)json_object_set_new(s->found, what.text, json_integer((json_int_t)d->version));
}

static int refuse(const struct search *s, const char *advice, struct err *err)
{
    size_t count = 0;
    for (EACH_MEMBER(i, s->found))
        if (count++ < SECRETS_SHOWN)
            (void)fprintf(stderr, "enfilade: %s could still open %s, up to version %" PRIu64 "\n", s->device->id,
                          json_object_iter_key(i), (uint64_t)json_integer_value(json_object_iter_value(i)));

    return err_set(err, ERR_CONFIG,
                   "%s would keep access to %zu secret%s of %s* under other policies, including removed ones that can "
                   "be restored. %s",
                   s->device->id, count, description_plural(count), s->owner->prefix, advice);
}

static int check_prefix(struct planning *p, const struct root_owner *o, const struct device *d, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies policies;
    plan_targets_open_policies(p, &policies);

    json_auto_t *found = json_object();
    struct search s = {o, d, found};
    struct policy_prefixes_search search = {&policies, 1, false, is_open, note_version, &s};
    TRY(policy_prefixes_find(p->live->remote, &search, err));
    if (json_object_size(found) > 0)
        return refuse(&s,
                      "Put each again with the --policy of its prefix, and run `enfilade secret withdraw NAME --before "
                      "N` with the new version. Or take the workload out of those policies too, by adding policy/NAME "
                      "to --for",
                      err);

    search.is_for_former_owners = true;
    TRY(policy_prefixes_find(p->live->remote, &search, err));
    if (json_object_size(found) > 0)
        return refuse(&s,
                      "A former owner has put them. Once the new owner has put what is still needed, close them with "
                      "`enfilade remove policy/NAME --force`. If that policy protects other secrets too, add "
                      "policy/NAME to --for instead, or have the former owner withdraw them",
                      err);
    return 0;
}

/* ---- all workloads */

/* The name of a workload that was removed and dropped may still stand in a policy. */
static int delete_name(struct planning *p, const char *workload, const struct plan_targets *targets, struct err *err)
{
    size_t count = 0;
    for (size_t i = 0; i < targets->count; i++) {
        json_auto_t *entries = policy_entries_list(targets->at[i]->document);
        count += json_object_get(entries, workload) != NULL;
        TRY(plan_leave_policy(p, workload, targets->at[i], err));
    }

    if (count == 0)
        return err_set(err, ERR_NOT_FOUND,
                       "with --for, name only workloads and approver/NAME; the network has no workload '%.100s', and "
                       "those policies do not name it",
                       workload);
    return 0;
}

static int leave(struct planning *p, const char *workload, const struct plan_targets *targets, struct err *err)
{
    struct device d;
    const int rc = devices_by_id(plan_current(p, DOCUMENT_INVENTORY), bytes_str(workload), &d, err);
    if (rc == ERR_NOT_FOUND)
        return delete_name(p, workload, targets, err);
    TRY(rc);

    for (size_t i = 0; i < targets->count; i++)
        TRY(leave_policy(p, &d, targets->at[i], err));

    const struct root *root = &plan_final_root(p)->root;
    for (size_t i = 0; i < root->owner_count; i++)
        if (json_object_get(p->options->access->targets, root->owners[i].prefix) != NULL)
            TRY(check_prefix(p, &root->owners[i], &d, err));
    return 0;
}

int plan_leave(struct planning *p, struct err *err)
{
    const struct plan_access *access = p->options->access;
    if (access == NULL || json_object_size(access->leaving) == 0)
        return 0;

    struct plan_targets targets;
    TRY(plan_targets_find(p, false, &targets, err));

    /* The order of the file is the same for all signers. It lacks the revoked workloads, which are sorted. */
    json_auto_t *others = json_copy(access->leaving);
    for (size_t i = 0; i < p->file->workloads_count; i++)
        if (json_object_del(others, p->file->workloads[i].name) == 0)
            TRY(leave(p, p->file->workloads[i].name, &targets, err));
    for (EACH_MEMBER(i, others))
        TRY(leave(p, json_object_iter_key(i), &targets, err));
    return 0;
}
