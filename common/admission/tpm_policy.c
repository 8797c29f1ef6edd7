/* tpm_policy: assumes that every factor is met unless it needs the TPM, or names other workloads. */
#include "common/admission/tpm_policy.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/factors/approvals.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"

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

static bool needs_enrolled_tpm(const struct factor *tree, const struct document *inventory,
                               const struct document *status)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(tree, leaves);

    uint64_t met_without = 0;
    for (size_t i = 0; i < count; i++)
        if (evidence_of(leaves[i]) == NULL || evidence_allows_guests(leaves[i]))
            met_without |= UINT64_C(1) << i;

    /* Each name is a search of the inventory, which most policies do not need. */
    for (size_t i = 0; i < count && factors_hold(tree, met_without); i++)
        if (names_nobody(leaves[i], inventory, status))
            met_without &= ~(UINT64_C(1) << i);
    return !factors_hold(tree, met_without);
}

bool tpm_policy_is_checked(const struct policy *p, const struct document *inventory, const struct document *status)
{
    for (size_t i = 0; i < p->stage_count; i++)
        if (!needs_enrolled_tpm(&p->stages[i].factors, inventory, status))
            return false;
    return true;
}

/* A machine that was wiped keeps its attestation key, so the status decides, and not the inventory alone. */
bool tpm_policy_lists_key(const struct device *d, const struct document *status)
{
    const bool is_revoked = status_revokes(status, REVOKED_DEVICE, bytes_str(d->id)) && !mutant("TPM_LIST_REVOKED");
    return !is_revoked && !bytes_is_zero(BYTES_OF(d->ak_hash));
}

static bool may_pass(const struct policy_template *t, const char *workload)
{
    for (size_t i = 0; i < t->stage_count; i++)
        if (!factors_may_hold(&t->stages[i].factors, workload))
            return false;
    return true;
}

bool tpm_policy_may_admit(const struct policy *p, const char *workload)
{
    for (size_t i = 0; i < p->template_count; i++)
        if (may_pass(&p->templates[i], workload))
            return true;
    return mutant("TPM_LIST_NAMES");
}

const struct approvals_terms *tpm_policy_approvals(const struct policy_template *t)
{
    return approvals_in(&t->stages[t->stage_count - 1].factors);
}

static bool holds_without_approvals(const struct factor *tree)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(tree, leaves);

    uint64_t met = 0;
    for (size_t i = 0; i < count; i++)
        if (leaves[i]->type != &approvals_factor)
            met |= UINT64_C(1) << i;
    return factors_hold(tree, met);
}

bool tpm_policy_needs_approvals(const struct policy *p)
{
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        const struct approvals_terms *terms = tpm_policy_approvals(t);
        if (terms == NULL || terms->standing_uses > 0 ||
            holds_without_approvals(&t->stages[t->stage_count - 1].factors))
            return false;
    }
    return true;
}
