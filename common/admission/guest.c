/* guest: works out from a policy's factors whether a guest could meet them. */
#include "common/admission/guest.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/requester.h"

/* A factor that does not say what it needs may depend on the device, so it closes the policy to guests too. */
static bool is_device_factor(const struct factor *leaf)
{
    if (evidence_asked(leaf) != NULL) /* can_meet decides about evidence */
        return false;

    const enum factor_needs needs = factors_strength(leaf).needs;
    return needs != NEEDS_NOTHING && needs != NEEDS_SIGNATURE;
}

static bool names_device(const struct factor *f)
{
    for (size_t i = 0; i < f->child_count; i++)
        if (names_device(&f->children[i]))
            return true;
    return f->kind == FACTOR_LEAF && is_device_factor(f);
}

/* A guest may have the right address, come at the right time, and get approvals. */
static bool can_meet(const struct factor *f, bool with_evidence)
{
    const struct requester_facts guest = {.who.has_any_evidence = with_evidence, .assumes_conditions = true};
    return requester_meets(&f, 1, &guest) != ADMITTED_NO;
}

static const char *why_closed_to_guests(const struct factor *f, bool is_first)
{
    if (names_device(f))
        return "has a device factor";
    if (!can_meet(f, true))
        return "asks for evidence that only an enrolled workload has";

    /* Without evidence in the first stage, anybody could pass it with a self-signed certificate. */
    return is_first && can_meet(f, false) ? "comes first and can be met without evidence" : NULL;
}

static bool comes_first(const struct policy *p, const struct policy_stage *stage)
{
    for (size_t i = 0; i < p->template_count; i++)
        if (p->templates[i].stages == stage)
            return true;
    return stage == p->stages;
}

int guest_check_policy(const struct policy *p, struct err *err)
{
    for (const struct policy_stage *stage = p->stages; stage < p->stages + p->stage_count; stage++) {
        const char *why = why_closed_to_guests(&stage->factors, comes_first(p, stage));
        if (why != NULL)
            return err_set(err, ERR_DEVICE, "policy %s does not accept self-signed certificates: stage %s %s", p->name,
                           stage->name, why);
    }
    return 0;
}

static bool admits(const struct document *policy)
{
    return policy != NULL && guest_check_policy(&policy->policy, NULL) == 0;
}

static bool current_version_admits(const struct shelf *s, const char *policy)
{
    return admits(shelf_policy_in_force(s, bytes_str(policy)));
}

bool guest_is_expected(const struct shelf *s)
{
    const struct document *status = shelf_status(s);
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        if (e->type == DOCUMENT_POLICY && current_version_admits(s, e->name))
            return true;
    }
    return false;
}

static bool is_public(const struct shelf *s, const struct document *policy)
{
    return admits(policy) && current_version_admits(s, policy->name);
}

bool guest_may_read(const struct shelf *s, const struct document *d)
{
    switch (d->type) {
    case DOCUMENT_ROOT:
    case DOCUMENT_REMOVAL:
    case DOCUMENT_ROSTER:
    case DOCUMENT_STATUS:
        return true;
    case DOCUMENT_POLICY:
        return is_public(s, d);
    case DOCUMENT_ENVELOPE:
        return current_version_admits(s, d->envelope.policy_name);
    case DOCUMENT_CHAIN:
        return is_public(s, shelf_find_hash(s, DOCUMENT_POLICY, d->chain.policy_hash));
    case DOCUMENT_INVENTORY:
    case DOCUMENT_RECORD:
    case DOCUMENT_APPROVAL:
    case DOCUMENT_NONE:
    case DOCUMENT_TYPE_COUNT:
        break;
    }
    return false;
}
