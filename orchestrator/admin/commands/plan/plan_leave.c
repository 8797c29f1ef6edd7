/* plan_leave: takes the workloads of `enfilade remove --for` out of policies, if that really ends their access. */
#include "common/documents/devices.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/plan/plan_further.h"

int plan_leave_policy(const struct planning *p, const char *workload, struct planned_policy *draft, struct err *err)
{
    json_auto_t *rules = policy_draft_tree(draft->document);
    if (!policy_entries_remove(rules, workload))
        return err_nomem(err);
    return policy_draft_replace(&draft->document, rules, p->now_ms, err);
}

struct leavers {
    const struct planning *plan;
    struct device *at;
    size_t count;
    json_t *unenrolled; /* {NAME: true} */
};

static int leave_policy(const struct planning *p, const struct device *d, struct planned_policy *draft, struct err *err)
{
    TRY(plan_leave_policy(p, d->id, draft, err));
    if (access_workloads_match(&draft->document->policy, d, NULL) == ADMITTED_NO)
        return 0;
    return err_set(err, ERR_CONFIG,
                   "%s would still admit %s, by a pattern or without asking for its name. Edit policies/%s.yaml, or "
                   "revoke the workload with `enfilade remove %s`. " PLAN_BY_HAND,
                   plan_targets_label(p, draft->document->name).text, d->id, draft->document->name, d->id);
}

/* ---- further policies */

/* `envelope` may be NULL. */
static bool admits(const struct document *policy, const struct document *envelope, const struct device *d)
{
    const struct envelope *e = envelope != NULL ? &envelope->envelope : NULL;
    return admission_may_open(&(struct admission_question){&policy->policy, e, .assumes_conditions = true}, d);
}

static const char *find_admitted(void *leavers, const struct document *policy, const struct document *envelope)
{
    const struct leavers *l = leavers;
    for (const struct device *d = l->at; d < l->at + l->count; d++)
        if (admits(policy, envelope, d))
            return d->id;

    json_auto_t *entries = json_object_size(l->unenrolled) > 0 ? policy_entries_list(policy) : NULL;
    for (EACH_MEMBER(i, l->unenrolled))
        if (json_object_get(entries, json_object_iter_key(i)) != NULL)
            return json_object_iter_key(i);
    return NULL;
}

/* A policy that was removed has no file that could be edited. */
static int advise_leaving_out(const struct planned_policy *draft, struct err *err)
{
    const struct err why = *err;
    return err_set(err, why.code,
                   "%.600s. To leave policy %s as it is, as when it was removed, give --for policy/NAME for each of "
                   "the prefix's other policies, which `enfilade secret list` shows",
                   why.text, draft->document->name);
}

static int leave_further(void *leavers, struct planned_policy *draft, struct err *err)
{
    const struct leavers *l = leavers;
    for (const struct device *d = l->at; d < l->at + l->count; d++)
        if (admits(draft->document, NULL, d) && leave_policy(l->plan, d, draft, err) != 0)
            return advise_leaving_out(draft, err);
    for (EACH_MEMBER(i, l->unenrolled))
        TRY(plan_leave_policy(l->plan, json_object_iter_key(i), draft, err));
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

static int leave(struct planning *p, const char *workload, const struct plan_targets *targets, struct leavers *l,
                 struct err *err)
{
    struct device *d = &l->at[l->count];
    const int rc = devices_by_id(plan_current(p, DOCUMENT_INVENTORY), bytes_str(workload), d, err);
    if (rc == ERR_NOT_FOUND) {
        (void)json_object_set_new(l->unenrolled, workload, json_true());
        return delete_name(p, workload, targets, err);
    }
    TRY(rc);

    l->count++;
    for (size_t i = 0; i < targets->count; i++)
        TRY(leave_policy(p, d, targets->at[i], err));
    return 0;
}

int plan_leave(struct planning *p, struct err *err)
{
    const struct plan_access *access = p->options->access;
    if (access == NULL || json_object_size(access->leaving) == 0)
        return 0;

    struct plan_targets targets;
    TRY(plan_targets_find_with_old(p, &targets, err));

    json_auto_t *unenrolled = json_object();
    struct leavers l = {p, alloc_in(&p->memory, json_object_size(access->leaving), sizeof(*l.at)), 0, unenrolled};

    /* The order of the file is the same for all signers. It lacks the revoked workloads, which are sorted. */
    json_auto_t *others = json_copy(access->leaving);
    for (size_t i = 0; i < p->file->workloads_count; i++)
        if (json_object_del(others, p->file->workloads[i].name) == 0)
            TRY(leave(p, p->file->workloads[i].name, &targets, &l, err));
    for (EACH_MEMBER(i, others))
        TRY(leave(p, json_object_iter_key(i), &targets, &l, err));

    const struct plan_tightening leaving = {find_admitted, leave_further, &l, "open", "", &targets};
    const struct root *root = &plan_final_root(p)->root;
    for (size_t i = 0; i < root->owner_count; i++)
        if (json_object_get(access->targets, root->owners[i].prefix) != NULL)
            TRY(plan_further_tighten(p, &root->owners[i], &leaving, err));
    return 0;
}
