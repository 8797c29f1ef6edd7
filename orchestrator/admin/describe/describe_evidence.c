/* describe_evidence: compares the TPM factors that two versions of a policy have for each workload that they name. */
#include "common/base/prefix.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include <string.h>

static bool is_named(struct compared_policy *p, enum side side, const char *workload)
{
    return json_object_get(compared_entries(p, side), workload) != NULL;
}

const char *describe_evidence_source(const struct compared *k, struct compared_policy *p, const char *workload)
{
    struct pcr_entries ours, theirs;
    pcr_entries_of(is_named(p, AFTER, workload) ? p->version[AFTER] : NULL, workload, &ours);
    for (struct compared_policy *other = k->policies; ours.count > 0 && other < k->policies + k->policy_count;
         other++) {
        if (other == p || !is_named(other, BEFORE, workload))
            continue;

        pcr_entries_of(other->version[BEFORE], workload, &theirs);
        if (pcr_entries_include(&ours, &theirs) && pcr_entries_include(&theirs, &ours))
            return other->version[BEFORE]->name;
    }
    return NULL;
}

/* Does the policy check a TPM for some workload, and for each of them a PCR that `values` lacks? */
static bool demands_more(const struct document *policy, const struct reference *values)
{
    struct pcr_entries all;
    pcr_entries_of(policy, NULL, &all);
    for (size_t i = 0; i < all.count; i++)
        if ((pcr_entries_listed(all.at[i]) & ~pcr_entries_listed(values)) == 0)
            return false;
    return all.count > 0;
}

static bool needs_evidence(const struct document *policy, const char *workload)
{
    struct device d = {.ak_hash = {1}};
    WORDS_COPY(d.id, workload);
    return access_workloads_match(&policy->policy, &d, NULL) != ADMITTED_YES;
}

/* The policy has checked TPMs so far, or checks those of others, or the workload has a TPM or a chip to be checked, or
 * a first policy admits it as it enrols. The audit has no inventory that could rule it out. */
static bool could_be_checked(const struct compared *k, struct compared_policy *p, const char *workload)
{
    struct device d;
    const struct document *before = p->version[BEFORE], *after = p->version[AFTER];
    if (precheck_asks_evidence(after, NULL) || (before != NULL && precheck_asks_evidence(before, NULL)))
        return true;
    if (k->network[BEFORE].inventory == NULL)
        return true;
    if (devices_by_id(k->network[BEFORE].inventory, bytes_str(workload), &d, NULL) == 0)
        return !bytes_is_zero(BYTES_OF(d.ak_hash)) || d.chip_id_len > 0;
    return before == NULL && devices_by_id(k->network[AFTER].inventory, bytes_str(workload), &d, NULL) == 0;
}

struct findings {
    struct access_names unchecked, checked_less;
    json_t
        *copied; /* {GROUP: [SOURCE, {WORKLOAD: true}]}: those with values from another policy, for one sentence each */
    bool has_enrolled_values;
};

static void note_source(const char *source, const char *workload, struct findings *found, struct change_words *w)
{
    const struct description group = printed_text("%s %s", source, w->is_grouped ? "" : workload);
    if (json_object_get(found->copied, group.text) == NULL)
        (void)json_object_set_new(found->copied, group.text, json_pack("[s{}]", source));

    json_t *workloads = json_array_get(json_object_get(found->copied, group.text), 1);
    w->lines[WORDS_ACCESS].failed |= json_object_set(workloads, workload, json_true()) != 0;
}

static void compare_entry(const struct compared *k, struct compared_policy *p, const char *workload,
                          struct findings *found, struct change_words *w)
{
    const struct document *status = k->network[AFTER].status;
    if (revoked_check_device(status, bytes_str(workload), NULL) == ERR_REVOKED) /* a lift describes what it gains */
        return;

    const bool was_named = is_named(p, BEFORE, workload);
    const bool was_unchecked = was_named && !needs_evidence(p->version[BEFORE], workload);
    if (!was_unchecked && !needs_evidence(p->version[AFTER], workload) && could_be_checked(k, p, workload))
        access_names_add(&found->unchecked, workload);

    struct pcr_entries was, is;
    pcr_entries_of(was_named ? p->version[BEFORE] : NULL, workload, &was);
    pcr_entries_of(p->version[AFTER], workload, &is);
    if (pcr_entries_include(&was, &is))
        return;

    /* For a workload that had values, the changed conditions say which PCRs are no longer checked. */
    if (was.count == 0 && demands_more(p->version[BEFORE], is.at[is.count - 1]))
        access_names_add(&found->checked_less, workload);
    if (was_named && !w->is_short)
        return;

    const char *source = describe_evidence_source(k, p, workload);
    found->has_enrolled_values |= source == NULL;
    if (source != NULL)
        note_source(source, workload, found, w);
}

/* The audit lists no workloads, so it could otherwise not tell whom this concerns. */
static void find_unchecked_patterns(const struct compared_policy *p, struct access_names *to)
{
    const struct document *before = p->version[BEFORE], *after = p->version[AFTER];
    json_auto_t *patterns = json_object();
    for (size_t i = 0; before != NULL && i < before->policy.stage_count; i++)
        pcr_entries_add_patterns(&before->policy.stages[i].factors, patterns);

    for (EACH_MEMBER(i, patterns)) {
        const char *pattern = json_object_iter_key(i);
        if (strchr(pattern, '*') != NULL && needs_evidence(before, pattern) && !needs_evidence(after, pattern))
            access_names_add(to, pattern);
    }
}

static void describe_copied(const struct compared *k, const char *policy, const json_t *group, struct change_words *w)
{
    json_t *workloads = json_array_get(group, 1);
    json_auto_t *names = change_words_list(workloads, " and ");

    w->lines[WORDS_ACCESS].failed |= names == NULL;
    change_words_add(w, WORDS_ACCESS, "%s accepts %s with the PCR values that %s has for %s.", policy,
                     names != NULL ? json_string_value(names) : "",
                     policy_label(&k->in_force[BEFORE], json_string_value(json_array_get(group, 0))).text,
                     json_object_size(workloads) == 1 ? "it" : "them");
}

void describe_evidence(const struct compared *k, struct compared_policy *p, struct change_words *w)
{
    json_auto_t *copied = json_object();
    struct findings found = {.copied = copied};
    for (EACH_MEMBER(i, compared_entries(p, AFTER)))
        compare_entry(k, p, json_object_iter_key(i), &found, w);
    find_unchecked_patterns(p, &found.unchecked);

    const struct description policy = policy_label_capital(&k->in_force[AFTER], p->version[AFTER]->name);
    for (EACH_MEMBER(i, copied))
        describe_copied(k, policy.text, json_object_iter_value(i), w);
    p->has_named_unchecked = found.unchecked.count > 0;
    if (found.unchecked.count > 0)
        change_words_add(w, WORDS_WEAKER,
                         "%s admits %s without checking a TPM or other evidence, so a copy of the workload's key file "
                         "is enough.",
                         policy.text, access_names_describe(&found.unchecked).text);
    if (found.checked_less.count > 0)
        change_words_add(w, WORDS_WEAKER, "%s checks fewer PCRs of %s than of its other workloads.", policy.text,
                         access_names_describe(&found.checked_less).text);
    if (found.has_enrolled_values && w->is_short && p->version[BEFORE] != NULL)
        change_words_add(w, WORDS_ACCESS,
                         "%s accepts the PCR values that each named workload has enrolled with, under that workload's "
                         "name.",
                         policy.text);
}
