/* lint_roles: reports which holders of signing keys could obtain a secret without its workload.
 *
 * The analysis assumes that they call from an allowed address at an allowed time, and that they cannot forge a
 * vendor's evidence or approvals. */
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/network.h"
#include "common/factors/quota.h"
#include "common/factors/time.h"
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/cli/description.h"
#include <string.h>

struct holder {
    bool has_ca, has_inventory;
    bool has_verifier;             /* a key that the policy trusts to sign evidence */
    const struct note_key *signer; /* NULL, or a key that signs vouchers */
    bool has_all_signers;
};

static bool gives_rule(const struct reference *want, enum rule_kind kind, const char *key)
{
    for (size_t i = 0; want->known->rules[i].key != NULL; i++) {
        const struct claim_rule *rule = &want->known->rules[i];
        if (want->terms[i].is_given && rule->kind == kind && (key == NULL || strcmp(rule->key, key) == 0))
            return true;
    }
    return false;
}

/* The owner of a TPM extends its PCRs to any value, and anybody can buy a certified one. In a cloud project only its
 * members can start one. The host of a TEE that may be debugged reads the secret from its memory. */
static bool can_show(const struct holder *h, const struct reference *want)
{
    if (reference_needs_enrolment(want))
        return h->has_inventory;
    if (want->known->is_enrolled)
        return !gives_rule(want, RULE_TEXT, "gce_project");
    return want->known->subject == OF_ACCESSORY || reference_allows(want, &caveat_debug) ||
           (h->has_verifier && gives_rule(want, RULE_KEYS, NULL));
}

static bool can_vouch(const struct holder *h, const struct vouched_terms *t)
{
    struct vouchers own = {.count = 0};
    if (h->signer != NULL)
        vouchers_add(&own, h->signer);
    return h->has_inventory && (h->has_all_signers || vouched_holds(t, &own));
}

static bool can_meet(const struct factor *leaf, const void *holder)
{
    const struct holder *h = holder;
    if (evidence_of(leaf) != NULL)
        return can_show(h, leaf->terms);
    if (leaf->type == &vouched_factor)
        return can_vouch(h, leaf->terms);
    if (device_name_is_spiffe(leaf))
        return h->has_ca;
    if (leaf->type == &device_factor || leaf->type == &device_name_factor)
        return h->has_inventory;
    if (leaf->type == &device_ca_factor)
        return h->has_ca;
    return leaf->type == &time_factor || leaf->type == &network_factor || leaf->type == &quota_factor;
}

static bool can_open(const struct policy_template *t, struct holder h)
{
    return lint_template_is_passable(t, can_meet, &h);
}

/* A role that needs several signers is not a single point of compromise. Without a root document, assume that it
 * needs one. */
static void report_role(const struct policy_context *s, enum role role, const char *subject, const char *text,
                        struct diagnostics *r)
{
    unsigned threshold = s->root != NULL ? s->root->root.role[role].threshold : 1;
    if (threshold > 1)
        diagnostics_note(r, TOPIC_ALONE, "role", subject, "%s (this needs %u keys of that role)", text, threshold);
    else
        diagnostics_warn(r, TOPIC_ALONE, "role", subject, "%s", text);
}

static void report_signers(const struct policy_template *t, struct diagnostics *r)
{
    struct vouchers reported = {.count = 0};
    for (size_t s = 0; s < t->stage_count; s++) {
        const struct note_key *key;
        for (size_t i = 0; (key = vouched_signer(&t->stages[s].factors, i)) != NULL; i++) {
            if (vouchers_have(&reported, key) ||
                !can_open(t, (struct holder){.has_ca = true, .has_inventory = true, .signer = key}))
                continue;
            vouchers_add(&reported, key);
            diagnostics_note(r, TOPIC_ALONE, "voucher", key->name,
                             "%s, but only together with the person who enrols devices", key->name);
        }
    }
    if (reported.count == 0 &&
        can_open(t, (struct holder){.has_ca = true, .has_inventory = true, .has_all_signers = true}))
        diagnostics_note(r, TOPIC_ALONE, "vouchers", "",
                         "several signers of vouchers, but only together with the person who enrols devices");
}

static void report_enrolment(const struct policy_context *s, const struct policy_template *t, struct diagnostics *r)
{
    if (!can_open(t, (struct holder){.has_ca = true, .has_inventory = true})) {
        report_signers(t, r);
        return;
    }
    report_role(s, ROLE_INVENTORY, "inventory",
                "anyone who signs the inventory and has the key of a device CA or of any device: they can enrol a "
                "machine of their own, and set its TPM's PCRs. Add the factor `vouched`",
                r);
    report_role(s, ROLE_ROOT, "root",
                "the signers of the root: they appoint the inventory's signers and the device CAs", r);
}

static bool asks_for_evidence(const struct factor *f)
{
    bool does = evidence_of(f) != NULL;
    for (size_t i = 0; i < f->child_count && !does; i++)
        does = asks_for_evidence(&f->children[i]);
    return does;
}

/* The inventory may change between two stages of one walk. */
static void report_unvouched_stages(const struct policy_template *t, struct diagnostics *r)
{
    bool has_vouchers = false;
    for (size_t s = 0; s < t->stage_count; s++)
        has_vouchers |= vouched_is_asked(&t->stages[s].factors);
    for (r->stage = t->stages; has_vouchers && r->stage < t->stages + t->stage_count; r->stage++)
        if (asks_for_evidence(&r->stage->factors) && !vouched_is_asked(&r->stage->factors))
            diagnostics_warn(r, TOPIC_FACTORS, "unvouched", "",
                             "it compares evidence with the inventory alone: add `vouched` to this stage too");
    r->stage = NULL;
}

void lint_roles(const struct policy_context *s, const struct policy_template *t, struct diagnostics *r)
{
    if (can_open(t, (struct holder){.has_ca = true}))
        diagnostics_warn(r, TOPIC_ALONE, "role", "device-ca", "%s",
                         can_open(t, (struct holder){.has_ca = false})
                             ? "the holder of a device CA's key, and anyone else who can connect to the nodes: no "
                               "stage requires anything that they cannot obtain themselves"
                             : "the holder of a device CA's key, or of any certificate that it issued");
    else if (can_open(t, (struct holder){.has_verifier = true}))
        diagnostics_warn(r, TOPIC_ALONE, "role", "verifier",
                         "the holder of a key that an evidence factor lists in `keys`: they can sign any evidence");
    report_enrolment(s, t, r);
    report_unvouched_stages(t, r);
}

void lint_other_roles(struct diagnostics *r)
{
    diagnostics_note(r, TOPIC_ALONE, "role", "owner",
                     "an owner knows what they sealed, and together with the policy's signers can change its rules");
    diagnostics_note(r, TOPIC_ALONE, "role", "roster",
                     "the signers of the roster or the root can add nodes of their own, and open what is later sealed "
                     "or resealed to those nodes, but not what is already sealed");
}
