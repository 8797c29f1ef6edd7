/* lint_evidence: warns about evidence factors that prove less than they seem to. */
#include "common/admission/guest.h"
#include "common/documents/devices.h"
#include "common/evidence/boot_pcrs.h"
#include "common/evidence/boot_phases.h"
#include "common/evidence/chip.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/vouched.h"
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/analysis/vendor_advice.h"
#include "orchestrator/cli/description.h"

static void warn(void *remarks, const char *code, const char *subject, const char *text)
{
    diagnostics_warn(remarks, TOPIC_FACTORS, code, subject, "%s", text);
}

static bool has_pcr11_gap(const struct reference *want, bool (*has_gap)(const struct bytes *values, size_t count))
{
    for (size_t i = 0; want->known->rules[i].key != NULL; i++) {
        if (!boot_pcrs_is_rule(&want->known->rules[i]))
            continue;

        const struct rule_value *t = &want->terms[i];
        for (size_t j = 0; j < t->count; j++)
            if (t->lists[j].index == BOOT_PHASES_PCR && has_gap(t->lists[j].decoded, t->lists[j].count))
                return true;
    }
    return false;
}

void lint_evidence(const struct reference *want, struct diagnostics *r)
{
    if (want->known->allowable != NULL)
        for (const struct caveat *const *c = want->known->allowable; *c != NULL; c++)
            if (reference_allows(want, *c))
                diagnostics_warn(r, TOPIC_FACTORS, "caveat", (*c)->name, "%s evidence passes although %s", want->format,
                                 (*c)->words);

    vendor_advice_check(want, NULL, warn, r);
    boot_pcrs_check(want, warn, r);
    if (has_pcr11_gap(want, boot_phases_outlast_initramfs))
        diagnostics_warn(
            r, TOPIC_FACTORS, "no-phases", want->format,
            "PCR 11 admits an image before any boot phase, so any root that it starts gets the secret if "
            "its initramfs measures none. Build it with the present enfilade-disks, and run `policy reference` again");
    if (has_pcr11_gap(want, boot_phases_lack_verity))
        diagnostics_warn(r, TOPIC_FACTORS, "no-verity", want->format,
                         "PCR 11 admits phases after the initramfs of an image without a verity root, so a swapped "
                         "disk gets the secret. Use `policy reference --needed-in initramfs`, or give the image a "
                         "dm-verity root");
}

/* Other factors than evidence count as met, because none of them shows which software a guest runs. */
static bool is_met_by_other_software(const struct factor *leaf, const void *)
{
    const struct evidence_format *f = evidence_of(leaf);
    return f == NULL || f->subject == OF_ACCESSORY || boot_pcrs_firmware_only(leaf->terms) != NULL;
}

void lint_guests(const struct policy_context *s, const struct policy_template *t, struct diagnostics *r)
{
    if (guest_check_policy(&s->policy->policy, NULL) != 0 ||
        !policy_leaves_pass(&s->policy->policy, t, is_met_by_other_software, NULL))
        return;

    const struct factor *leaves[FACTOR_LEAVES_MAX];
    size_t count = factors_leaves(&t->stages[0].factors, leaves);
    for (size_t i = 0; i < count; i++) {
        const char *why = evidence_of(leaves[i]) != NULL ? boot_pcrs_firmware_only(leaves[i]->terms) : NULL;
        if (why != NULL)
            diagnostics_warn(r, TOPIC_WEAKEST, "firmware-only", evidence_asked(leaves[i]),
                             "a stranger may pass without being enrolled: %s", why);
    }
}

struct chips {
    size_t untied, impossible;
    struct description names; /* of the impossible ones */
};

static int count_chip(void *chips, const struct device *d)
{
    struct chips *c = chips;
    c->untied += d->chip_id_len == 0;
    if (d->chip_id_len == 0 || chip_is_possible(d->chip_id_len))
        return 0;

    if (c->impossible < 3)
        description_add(&c->names, ", ", "%s", d->id);
    c->impossible++;
    return 0;
}

static bool is_tied_by_chip(const struct factor *leaf)
{
    return evidence_of(leaf) != NULL && evidence_of(leaf)->chips != NULL && !reference_needs_enrolment(leaf->terms);
}

static bool asks_vouchers(const struct policy *p)
{
    for (size_t s = 0; s < p->stage_count; s++)
        if (vouched_is_asked(&p->stages[s].factors))
            return true;
    return false;
}

void lint_chips(const struct policy_context *s, struct diagnostics *r)
{
    struct chips c = {.untied = 0};
    if (s->inventory == NULL || !policy_leaves_include(&s->policy->policy, is_tied_by_chip))
        return;

    if (devices_each(s->inventory, count_chip, &c, NULL) != 0)
        diagnostics_note(r, TOPIC_FACTORS, "chips-unknown", "",
                         "a part of the inventory is missing, so its chips were not checked");

    if (c.untied > 0) /* the person who enrolled such a device could keep its key and use its vouchers */
        (asks_vouchers(&s->policy->policy) ? diagnostics_warn : diagnostics_note)(
            r, TOPIC_FACTORS, "no-chip", "",
            "workloads without a `chip` in the inventory: %zu. Their keys pass with another machine's evidence",
            c.untied);

    if (c.impossible > 0)
        diagnostics_warn(r, TOPIC_FACTORS, "impossible-chip", "",
                         "workloads whose `chip` is not valid in any evidence format: %zu (%s). Nodes refuse their "
                         "evidence: enrol them again with --chip",
                         c.impossible, c.names.text);
}
