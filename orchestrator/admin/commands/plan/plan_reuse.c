/* plan_reuse: keeps a workload or a prefix from inheriting what an earlier one with the same name had.
 *
 * A removal edits no policy, because it must not wait for an owner. So the policies are checked when the name returns.
 */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/devices.h"
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/commands/plan/plan_signers.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"

/* ---- workloads */

/* A policy that the arguments name may keep the entry, unless the new machine would be checked less by it than
 * by an entry of its own. One without a TPM then needs --weaker-evidence, like any other. */
static bool has_stale_entry(const struct document *policy, const struct join_request *q, bool is_target)
{
    if (!bytes_contain(policy->text, q->device.id))
        return false;

    json_auto_t *entries = policy_entries_list(policy);
    const json_t *checks = json_object_get(entries, q->device.id);
    if (!is_target)
        return checks != NULL;

    json_auto_t *values = pcr_factors_enrolled(buf_view(&q->evidence));
    return checks != NULL && access_workloads_passes_with_less(&policy->policy, &q->device, pcr_factors_bits(values));
}

/* Nothing opens under a policy that no owner has signed, or that was removed after its owners had left. */
static bool is_unused(const struct planning *p, const char *name)
{
    const struct document *policy = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(name));
    if (policy == NULL)
        return false;

    bool is_signed = false;
    for (size_t i = 0; i < policy->policy.owner_count; i++)
        is_signed |= policy_owners_has_signed(policy, policy->policy.owners[i].public, NULL);
    const bool is_orphaned = policy_approvers_is_orphaned(&plan_final_root(p)->root, policy);
    return (!is_signed && policy->version == 1) || (is_orphaned && status_lists_policy_halt(p->status, name));
}

static int free_name(struct planning *p, const struct join_request *q, const struct plan_targets *targets,
                     struct err *err)
{
    const char *workload = q->device.id;
    for (struct planned_policy *draft = p->policies; draft != NULL && draft < p->policies + p->policy_count; draft++) {
        const char *name = draft->document->name;
        const bool is_target = plan_targets_include(targets, name);
        if (!has_stale_entry(draft->document, q, is_target) || is_unused(p, name))
            continue;

        if (!is_target && plan_signers_needs_more(p, p->options->access->targets, draft->document))
            return err_set(err, ERR_CONFIG,
                           "policy %s still names an earlier workload %s, and the new one must not inherit that. First "
                           "run `enfilade remove %s --for policy/%s`, which that policy's owner signs too. Or enrol "
                           "the machine under another name. If it is meant to open those secrets, add policy/%s to "
                           "--for",
                           name, workload, workload, name, name);
        TRY(plan_leave_policy(p, workload, draft, err));
    }
    return 0;
}

int plan_reuse_workloads(struct planning *p, const struct plan_targets *targets, struct err *err)
{
    const struct document *inventory = plan_current(p, DOCUMENT_INVENTORY);
    json_auto_t *dropped = NULL;
    for (size_t i = 0; i < p->file->workloads_count && !mutant("REUSED_NAME"); i++) {
        const char *name = p->file->workloads[i].name;
        struct device enrolled;
        if (p->requests[i].body.len == 0 || devices_by_id(inventory, bytes_str(name), &enrolled, NULL) == 0)
            continue;

        if (dropped == NULL)
            TRY(policy_entries_list_dropped(inventory, &dropped, err));
        if (json_object_get(dropped, name) != NULL)
            TRY(free_name(p, &p->requests[i], targets, err));
    }
    return 0;
}

/* ---- prefixes */

struct heirs {
    const json_t *named;
    struct description others;
};

static void add_heir(void *heirs, const char *workload)
{
    struct heirs *h = heirs;
    if (json_object_get(h->named, workload) == NULL)
        description_add(&h->others, ",", "%s", workload);
}

int plan_reuse_prefix(const struct planning *p, const struct root_owner *o, const struct document *policy,
                      struct err *err)
{
    const struct plan_access *access = p->options->access;
    const struct access_network network = {
        .root = plan_final_root(p), .inventory = plan_current(p, DOCUMENT_INVENTORY), .status = p->status};
    struct heirs heirs = {json_object_get(access->targets, o->prefix) != NULL ? access->entering : NULL, {""}};
    (void)access_workloads_each(&network, &policy->policy, NULL, add_heir, &heirs);
    if (heirs.others.text[0] == '\0')
        return 0;

    return err_set(err, ERR_CONFIG,
                   "policy %s is left from an earlier prefix %s, and would give the new one to workloads that you have "
                   "not named. First run `enfilade remove policy/%s`, which closes what is stored under that policy. "
                   "If they are meant to open the prefix again, add --workloads %.300s --for %s",
                   policy->name, o->prefix, policy->name, heirs.others.text, o->prefix);
}
