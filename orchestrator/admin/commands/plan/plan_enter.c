/* plan_enter: puts each workload that a command adds into its owner's policy, with the PCR values of its request. */
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_alternatives.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"

#define BY_HAND "To edit the policies by hand, run `enfilade plan --export network.yaml`"

struct newcomer {
    const struct planning *plan;
    const struct file_member *workload;
    const struct device *device;
    json_t *values;
};

/* ---- editing one policy */

/* A full policy loses the revoked workloads, and the earlier values of this one. */
static bool gives_room(const void *newcomer, const char *name)
{
    const struct newcomer *n = newcomer;
    for (size_t i = 0; i < n->plan->revocation_count; i++)
        if (str_equal(n->plan->revocations[i].name, name))
            return true;
    return str_equal(name, n->device->id) ||
           revoked_check_device(n->plan->status, bytes_str(name), NULL) == ERR_REVOKED;
}

static int edit(const struct newcomer *n, struct planned_policy *draft, struct err *err)
{
    struct err why = {0};
    for (int attempt = 0; attempt < 2; attempt++) {
        json_auto_t *rules = policy_draft_tree(draft->document);
        TRY(pcr_alternatives_enter(rules, n->device->id, n->values, attempt > 0 ? gives_room : NULL, n, err));
        if (policy_draft_replace(&draft->document, rules, n->plan->now_ms, &why) == 0)
            return 0;
        if (why.code == ERR_NOMEM)
            return err_nomem(err);
    }
    return err_set(err, ERR_CONFIG, "it has no room (%.200s). " PCR_ROOM_ADVICE, why.text);
}

static int enter_policy(const struct newcomer *n, struct planned_policy *draft, struct err *err)
{
    const struct network_file *f = n->plan->file;
    for (const struct file_owner *o = f->owners; o < f->owners + f->owners_count; o++)
        if (policy_owners_find(draft->document, o->team) != NULL && !plan_is_workload_of(n->plan, n->workload, o))
            return err_set(
                err, ERR_CONFIG,
                "it also protects the secrets %s*. If the workload may open those too, add that prefix to --for",
                o->parsed_prefix);

    TRY(edit(n, draft, err));

    const bool is_for_guests = policy_devices_admission(draft->document, n->device->id) == DEVICE_IGNORED;
    const enum access_match needed = is_for_guests ? MATCH_ADMITTED : MATCH_UNKNOWN;
    if (access_workloads_match(&draft->document->policy, n->device, n->values) < needed)
        return err_set(err, ERR_CONFIG, "it asks for other evidence than the workload has enrolled with");
    return 0;
}

/* ---- choosing the policy */

enum rank { NO_PLACE, FOR_GUESTS, FOR_ENROLLED, HAS_NAME };

static enum rank rank_of(const struct newcomer *n, const struct file_owner *owner, const struct document *policy)
{
    const bool is_in_force = !plan_is_halted(n->plan, "policy", policy->name) && policy->expires_ms > n->plan->now_ms;
    if (!is_in_force || policy_owners_find(policy, owner->team) == NULL)
        return NO_PLACE;
    if (access_workloads_admission(&policy->policy, NULL, n->device) == ACCESS_BY_NAME)
        return HAS_NAME;
    return policy_devices_admission(policy, n->device->id) == DEVICE_IGNORED ? FOR_GUESTS : FOR_ENROLLED;
}

static int enter_owner(const struct newcomer *n, const struct file_owner *owner, struct err *err)
{
    const struct planning *p = n->plan;
    struct planned_policy *best = NULL, *rival = NULL;
    enum rank highest = NO_PLACE;
    for (struct planned_policy *draft = p->policies; draft < p->policies + p->policy_count; draft++) {
        const enum rank rank = rank_of(n, owner, draft->document);
        if (rank == HAS_NAME &&
            access_workloads_match(&draft->document->policy, n->device, n->values) == MATCH_ADMITTED)
            return 0;
        if (rank >= highest) {
            rival = rank == highest ? best : NULL;
            best = draft;
            highest = rank;
        }
    }

    if (highest == NO_PLACE)
        return err_set(err, ERR_CONFIG,
                       "%s cannot be admitted to %s*, whose policies are halted or have ended. " BY_HAND, n->device->id,
                       owner->parsed_prefix);
    if (rival != NULL)
        return err_set(err, ERR_CONFIG,
                       "%s has no clear place, because both policy %s and policy %s protect %s*. " BY_HAND,
                       n->device->id, rival->document->name, best->document->name, owner->parsed_prefix);

    struct err why = {0};
    if (enter_policy(n, best, &why) != 0)
        return err_set(err, why.code, "%s cannot enter policy %s: %s. " BY_HAND, n->device->id, best->document->name,
                       why.text);
    return 0;
}

static int enter_workload(const struct planning *p, const struct file_member *w, const struct join_request *q,
                          struct err *err)
{
    json_auto_t *values = pcr_factors_enrolled(buf_view(&q->evidence));
    const struct newcomer n = {p, w, &q->device, values};
    for (const struct file_owner *o = p->file->owners; o < p->file->owners + p->file->owners_count; o++)
        if (network_file_is_for_prefix(w, o))
            TRY(enter_owner(&n, o, err));
    return 0;
}

int plan_enter(struct planning *p, struct err *err)
{
    if (plan_has_files(p))
        return 0;

    /* A missing request also prevents a first policy, so it is reported before anything else. */
    const struct file_member *all = p->file->workloads;
    for (size_t i = 0; i < p->file->workloads_count; i++) {
        if (all[i].fingerprint == NULL)
            continue;
        if (revoked_check_device(p->status, bytes_str(all[i].name), NULL) == ERR_REVOKED)
            return err_set(err, ERR_CONFIG, "workload %s is revoked; enrol the host under another name", all[i].name);
        if (p->requests[i].body.len == 0)
            TRY(plan_fetch(p, JOIN_WORKLOAD, all[i].name, all[i].fingerprint, &p->requests[i], err));
    }

    for (size_t i = 0; i < p->file->workloads_count; i++)
        if (all[i].fingerprint != NULL)
            TRY(enter_workload(p, &all[i], &p->requests[i], err));
    return 0;
}
