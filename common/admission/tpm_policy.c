/* tpm_policy: asks whether anybody can pass a stage without the factors that tokend checks. */
#include "common/admission/tpm_policy.h"
#include "common/admission/admission.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/factors/approvals.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"

static bool is_unusable(const char *name, const struct document *inventory, const struct document *status)
{
    struct device d;
    return revoked_check_device(status, bytes_str(name), NULL) == ERR_REVOKED ||
           (inventory != NULL && devices_by_id(inventory, bytes_str(name), &d, NULL) == ERR_NOT_FOUND);
}

/* A removal edits no policy, because it must not wait for an owner. So a policy may list names that nobody has. */
static bool names_nobody(const struct factor *leaf, const struct document *inventory, const struct document *status)
{
    if (leaf->type != &device_name_factor || device_name_is_spiffe(leaf) || mutant("TPM_LIST_GONE"))
        return false;

    const struct device_name_terms *t = leaf->terms;
    for (const struct device_pattern *p = t->patterns; p < t->patterns + t->count; p++)
        if (p->has_star || !is_unusable(p->head, inventory, status))
            return false;
    return true;
}

struct documents {
    const struct document *inventory, *status;
};

static bool needs_no_tpm(const struct factor *leaf, const void *)
{
    return evidence_of(leaf) == NULL || evidence_allows_guests(leaf);
}

static bool is_usable_without_tpm(const struct factor *leaf, const void *documents)
{
    const struct documents *d = documents;
    return needs_no_tpm(leaf, NULL) && !names_nobody(leaf, d->inventory, d->status);
}

static bool can_pass(const struct policy_stage *stage, requester_filter filter, const void *arg)
{
    const struct admission_question q = {.assumes_conditions = true, .filter = filter, .filter_arg = arg};
    return admission_of_stage(&q, stage, REQUESTER_ANYBODY, NULL) != ADMITTED_NO;
}

/* Each name is a search of the inventory, which most policies do not need. */
bool tpm_policy_is_checked(const struct policy *p, const struct document *inventory, const struct document *status)
{
    for (const struct policy_stage *stage = p->stages; stage < p->stages + p->stage_count; stage++)
        if (can_pass(stage, needs_no_tpm, NULL) &&
            can_pass(stage, is_usable_without_tpm, &(struct documents){inventory, status}))
            return false;
    return true;
}

/* A machine that was wiped keeps its attestation key, so the status decides, and not the inventory alone. */
bool tpm_policy_lists_key(const struct device *d, const struct document *status)
{
    const bool is_revoked = status_revokes(status, REVOKED_DEVICE, bytes_str(d->id)) && !mutant("TPM_LIST_REVOKED");
    return !is_revoked && !bytes_is_zero(BYTES_OF(d->ak_hash));
}

/* In doubt the list includes a workload, because the node still decides each request. */
bool tpm_policy_may_admit(const struct policy *p, const char *workload)
{
    struct device d = {.ak_hash = {1}};
    WORDS_COPY(d.id, workload);
    const struct admission_question q = {.policy = p, .assumes_conditions = true};
    const struct requester who = {REQUESTER_ENROLLED, &d, .has_any_evidence = true};
    return admission_of(&q, &who, NULL) != ADMITTED_NO || mutant("TPM_LIST_NAMES");
}

const struct approvals_terms *tpm_policy_approvals(const struct policy_template *t)
{
    return approvals_in(&t->stages[t->stage_count - 1].factors);
}

static bool is_no_approval(const struct factor *leaf, const void *)
{
    return leaf->type != &approvals_factor;
}

bool tpm_policy_needs_approvals(const struct policy *p)
{
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        const struct approvals_terms *terms = tpm_policy_approvals(t);
        if (terms == NULL || terms->standing_uses > 0 || can_pass(&t->stages[t->stage_count - 1], is_no_approval, NULL))
            return false;
    }
    return true;
}
