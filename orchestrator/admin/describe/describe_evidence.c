/* describe_evidence: compares the TPM factors that two versions of a policy have for each workload that they name. */
#include "common/base/prefix.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_entries.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include "orchestrator/client/empty_stage.h"
#include <string.h>

const char *describe_evidence_source(const struct compared *k, struct compared_policy *p, const char *workload)
{
    for (struct compared_policy *other = k->policies; other < k->policies + k->policy_count; other++) {
        const struct document *source = other->version[BEFORE];
        if (other == p || source == NULL || !bytes_contain(source->text, workload))
            continue;

        const json_t *theirs = json_object_get(compared_entries(other, BEFORE), workload);
        const json_t *ours = json_object_get(compared_entries(p, AFTER), workload);
        if (json_array_size(ours) > 0 && policy_entries_have_same_pcrs(ours, theirs))
            return source->name;
    }
    return NULL;
}

/* Does the policy check a TPM for some workload, and for each of them a PCR that `listed` lacks? */
static bool demands_more(json_t *entries, uint32_t listed)
{
    bool checks_tpm = false;
    for (EACH_MEMBER(i, entries))
        for (size_t n = 0; n < json_array_size(json_object_iter_value(i)); n++) {
            if ((pcr_factors_listed(json_array_get(json_object_iter_value(i), n)) & ~listed) == 0)
                return false;
            checks_tpm = true;
        }
    return checks_tpm;
}

static bool needs_evidence(const struct document *policy, const char *workload)
{
    struct device d = {.ak_hash = {1}};
    WORDS_COPY(d.id, workload);
    return access_workloads_match(&policy->policy, &d, NULL) != ADMITTED_YES;
}

/* The policy has checked TPMs so far, or checks those of others, or the workload has a TPM or a chip to be checked, or
 * a first policy admits it as it enrols. */
static bool could_be_checked(const struct compared *k, struct compared_policy *p, const char *workload)
{
    struct device d;
    const struct document *before = p->version[BEFORE], *after = p->version[AFTER];
    if (precheck_asks_evidence(after, NULL) || (before != NULL && precheck_asks_evidence(before, NULL)))
        return true;
    if (devices_by_id(k->network[BEFORE].inventory, bytes_str(workload), &d, NULL) == 0)
        return !bytes_is_zero(BYTES_OF(d.ak_hash)) || d.chip_id_len > 0;
    return before == NULL && devices_by_id(k->network[AFTER].inventory, bytes_str(workload), &d, NULL) == 0;
}

static bool has_new_values(const json_t *was, const json_t *is)
{
    return !policy_body_list_includes(was, is) || (json_is_null(is) && !json_is_null(was));
}

/* A stricter entry may also have another value for a PCR that was checked before. */
static bool only_narrows(struct compared_policy *p, const char *workload, const json_t *was, const json_t *is)
{
    for (size_t i = 0; i < json_array_size(is); i++) {
        bool was_accepted = !needs_evidence(p->version[BEFORE], workload);
        for (size_t n = 0; n < json_array_size(was); n++)
            was_accepted |= pcr_factors_changed(json_array_get(was, n), json_array_get(is, i)) == 0;
        if (!was_accepted)
            return false;
    }
    return describe_stricter_applies(p, workload);
}

struct findings {
    struct access_names unchecked, checked_less;
    json_t *copied; /* the workloads whose values come from another policy, in groups that get one sentence each */
    bool has_enrolled_values, has_further_values; /* the latter for a workload that the policy named before */
};

static void compare_entry(const struct compared *k, struct compared_policy *p, const char *workload,
                          struct findings *found, struct change_words *w)
{
    const json_t *was = json_object_get(compared_entries(p, BEFORE), workload);
    const json_t *is = json_object_get(compared_entries(p, AFTER), workload);
    if (was != NULL && !w->is_short) /* each changed condition has its own line */
        return;

    const struct document *status = k->network[AFTER].status;
    if (revoked_check_device(status, bytes_str(workload), NULL) == ERR_REVOKED) /* a lift describes what it gains */
        return;

    const bool was_unchecked = was != NULL && !needs_evidence(p->version[BEFORE], workload);
    if (!was_unchecked && !needs_evidence(p->version[AFTER], workload) && could_be_checked(k, p, workload))
        access_names_add(&found->unchecked, workload);
    if (!has_new_values(was, is))
        return;

    const uint32_t listed = pcr_factors_listed(json_array_get(is, json_array_size(is) - 1));
    if (json_array_size(is) > 0 && demands_more(compared_entries(p, BEFORE), listed))
        access_names_add(&found->checked_less, workload);

    const char *source = describe_evidence_source(k, p, workload);
    const bool is_further = was != NULL && !only_narrows(p, workload, was, is);
    found->has_enrolled_values |= source == NULL;
    found->has_further_values |= source == NULL && is_further;
    if (source == NULL)
        return;

    const struct description key = printed_text("%s %d %s", source, is_further, w->is_grouped ? "" : workload);
    json_auto_t *part =
        json_pack("{s{sssbs{sb}}}", key.text, "source", source, "is_further", is_further, "workloads", workload, true);
    w->lines[WORDS_ACCESS].failed |= json_object_update_recursive(found->copied, part) != 0;
}

static void describe_copied(const char *policy, const json_t *group, struct change_words *w)
{
    json_t *workloads = json_object_get(group, "workloads");
    json_auto_t *names = change_words_list(workloads, " and ");
    const bool is_one = json_object_size(workloads) == 1;

    w->lines[WORDS_ACCESS].failed |= names == NULL;
    change_words_add(w, json_is_true(json_object_get(group, "is_further")) ? WORDS_WEAKER : WORDS_ACCESS,
                     "Policy %s accepts %s with the PCR values that policy %s has for %s.", policy,
                     names != NULL ? json_string_value(names) : "", json_string_value(json_object_get(group, "source")),
                     is_one ? "it" : "them");
}

void describe_evidence(const struct compared *k, struct compared_policy *p, struct change_words *w)
{
    json_auto_t *copied = json_object();
    struct findings found = {.copied = copied};
    json_t *entries = compared_entries(p, AFTER);
    for (EACH_MEMBER(i, entries)) {
        const char *name = json_object_iter_key(i);
        const bool is_old =
            json_equal(json_object_get(compared_entries(p, BEFORE), name), json_object_iter_value(i)) != 0;
        if (!is_old && !policy_entries_is_placeholder(name))
            compare_entry(k, p, name, &found, w);
    }

    const char *policy = p->version[AFTER]->name;
    for (EACH_MEMBER(i, copied))
        describe_copied(policy, json_object_iter_value(i), w);
    p->has_named_unchecked = found.unchecked.count > 0;
    if (found.unchecked.count > 0)
        change_words_add(w, WORDS_WEAKER,
                         "Policy %s admits %s without checking a TPM or other evidence, so a copy of the workload's "
                         "key file is enough.",
                         policy, access_names_describe(&found.unchecked).text);
    if (found.checked_less.count > 0)
        change_words_add(w, WORDS_WEAKER, "Policy %s checks fewer PCRs of %s than of its other workloads.", policy,
                         access_names_describe(&found.checked_less).text);
    if (found.has_enrolled_values && w->is_short && p->version[BEFORE] != NULL)
        change_words_add(w, found.has_further_values ? WORDS_WEAKER : WORDS_ACCESS,
                         "Policy %s accepts the PCR values that each named workload has enrolled with, under that "
                         "workload's name.",
                         policy);
}
