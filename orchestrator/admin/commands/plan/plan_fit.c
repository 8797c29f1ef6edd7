/* plan_fit: gives each prefix of `add --fit` a policy for today's nodes, and marks the policy that it had as old.
 *
 * The stored versions have their shares in the old stages, so a new version of the same policy would close them. */
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/analysis/policy_fit.h"
#include "orchestrator/admin/commands/plan/plan_targets.h"

static int find_own(struct planning *p, const char *prefix, struct planned_policy **ret, struct err *err)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    plan_targets_open_policies(p, &s);
    *ret = plan_targets_resolve(p, &s, prefix);
    return *ret != NULL ? 0 : plan_targets_explain_absence(p, &s, root_find_prefix(s.root, prefix), "", err);
}

/* A name that was never enrolled stays, because it may be meant for a machine that is still to come. */
static int leave_out_removed(const struct planning *p, struct planned_policy *draft, struct err *err)
{
    const struct document *inventory = plan_current(p, DOCUMENT_INVENTORY);
    json_auto_t *entries = policy_entries_list(draft->document), *dropped = NULL;
    TRY(policy_entries_list_dropped(inventory, &dropped, err));

    for (EACH_MEMBER(i, entries)) {
        const char *name = json_object_iter_key(i);
        struct device d;
        const bool is_dropped = json_object_get(dropped, name) != NULL &&
                                devices_by_id(inventory, bytes_str(name), &d, NULL) == ERR_NOT_FOUND;
        if (is_dropped || revoked_check_device(p->status, bytes_str(name), NULL) == ERR_REVOKED)
            TRY(plan_leave_policy(p, name, draft, err));
    }
    return 0;
}

static int fit(struct planning *p, const char *prefix, const struct policy_shape *best, struct err *err)
{
    struct planned_policy *old = NULL;
    TRY(find_own(p, prefix, &old, err));

    const struct document *roster = plan_roster_for_policies(p);
    if (!policy_fit_is_outgrown(old->document, roster, p->status, best) &&
        !policy_fit_is_weaker(old->document, roster, best))
        return 0;

    json_auto_t *rules = NULL;
    struct err why = {.code = 0};
    if (policy_fit_rules(old->document, roster, p->status, best, &rules, &why) != 0)
        return err_set(err, why.code,
                       "%s cannot be fitted, because %s. Write a new policy instead (manual: "
                       "Fit a policy to the network). " PLAN_BY_HAND,
                       plan_targets_label(p, old->document->name).text, why.text);

    struct policy_prefix claim = policy_prefix_claim(prefix);
    TRY(plan_add_rules(p, prefix[0] != '\0' ? prefix : old->document->name, rules, &claim, err));
    TRY(leave_out_removed(p, &p->policies[p->policy_count - 1], err));

    claim.is_old = true;
    return policy_draft_set_prefix(&old->document, &claim, p->now_ms, err);
}

int plan_fit(struct planning *p, struct err *err)
{
    const struct plan_access *access = p->options->access;
    if (access == NULL || json_object_size(access->fitted) == 0)
        return 0;

    struct policy_shape best;
    TRY(policy_shape_choose(plan_roster_for_policies(p), p->status, &best, err));

    /* The order of the file is the same for all signers. */
    for (size_t i = 0; i < p->file->owners_count; i++)
        if (json_object_get(access->fitted, p->file->owners[i].parsed_prefix) != NULL)
            TRY(fit(p, p->file->owners[i].parsed_prefix, &best, err));
    return 0;
}
