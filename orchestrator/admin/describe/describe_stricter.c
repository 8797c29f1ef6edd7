/* describe_stricter: says which policies demand a workload's TPM or further PCRs from now on, and which still do not.
 */
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/describe/describe_compared.h"

static bool passes_with_less(const struct document *policy, const char *workload, uint32_t pcrs)
{
    struct device d = {.ak_hash = {1}};
    WORDS_COPY(d.id, workload);
    return policy != NULL && access_workloads_passes_with_less(&policy->policy, &d, pcrs);
}

/* Returns the PCRs of the workload's factor that lists the fewest, or UINT32_MAX if it has none. */
static uint32_t fewest_of(const struct compared_policy *p, const char *workload)
{
    struct pcr_entries entries;
    pcr_entries_of(p->version[AFTER], workload, &entries);

    uint32_t fewest = UINT32_MAX;
    for (size_t i = 0; i < entries.count; i++)
        if (__builtin_popcount(pcr_entries_listed(entries.at[i])) < __builtin_popcount(fewest))
            fewest = pcr_entries_listed(entries.at[i]);
    return fewest;
}

bool describe_stricter_applies(struct compared_policy *p, const char *workload)
{
    if (json_object_get(compared_entries(p, AFTER), workload) == NULL)
        return false;

    const uint32_t pcrs = fewest_of(p, workload);
    return pcrs != UINT32_MAX && passes_with_less(p->version[BEFORE], workload, pcrs) &&
           !passes_with_less(p->version[AFTER], workload, pcrs);
}

static void describe_replaced(const struct compared *k, struct compared_policy *p, json_t *stricter,
                              struct change_words *w)
{
    const struct document *policy = p->version[AFTER];
    struct access_names with_tpm = {.count = 0}, with_pcrs = {.count = 0};
    for (EACH_MEMBER(i, compared_entries(p, AFTER))) {
        const char *name = json_object_iter_key(i);
        if (!describe_stricter_applies(p, name))
            continue;

        access_names_add(passes_with_less(p->version[BEFORE], name, 0) ? &with_tpm : &with_pcrs, name);
        if (!policy_prefix_of(policy).is_old) /* `add` copies no values from an old policy */
            (void)json_object_set_new(stricter, name, json_pack("[sI]", policy->name, (json_int_t)fewest_of(p, name)));
    }

    const struct description label = policy_label_capital(&k->in_force[AFTER], policy->name);
    if (with_tpm.count > 0)
        change_words_add(w, WORDS_STRONGER, "%s now demands the TPM of %s, so a copied key file does not pass it.",
                         label.text, access_names_describe(&with_tpm).text);
    if (with_pcrs.count > 0)
        change_words_add(w, WORDS_STRONGER, "%s now checks further PCRs of %s, and no longer accepts fewer.",
                         label.text, access_names_describe(&with_pcrs).text);
    if (with_tpm.count > 0 && !policy_prefix_of(policy).is_old)
        change_words_add(
            w, WORDS_WARNINGS,
            "Running programs and an initramfs of %s are refused until they have the client.yaml with the TPM, which "
            "`enfilade enroll` writes. Restart those programs, and rebuild the initramfs before the next boot.",
            access_names_describe(&with_tpm).text);
}

/* A policy for guests does not ask for the workload's key, so a copy of that key gains nothing there. */
static void describe_remaining(const struct compared *k, const struct document *policy, json_t *stricter,
                               struct change_words *w)
{
    struct access_names names = {.count = 0};
    for (EACH_MEMBER(i, stricter)) {
        const char *name = json_object_iter_key(i);
        const uint32_t pcrs = (uint32_t)json_integer_value(json_array_get(json_object_iter_value(i), 1));
        if (passes_with_less(policy, name, pcrs) && policy_devices_admission(policy, name) == DEVICE_ADMITTED)
            access_names_add(&names, name);
    }
    if (names.count == 0)
        return;

    const char *source = json_string_value(json_array_get(json_object_get(stricter, names.at[0]), 0));
    change_words_add(w, WORDS_WARNINGS,
                     "%s still admits %s without a TPM, or with fewer PCRs. Once this change is applied, "
                     "`enfilade add --workloads %s%s%s --for %s` proposes to end that%s.",
                     policy_label_capital(&k->in_force[AFTER], policy->name).text, access_names_describe(&names).text,
                     names.at[0], source != NULL ? "=" : "", source != NULL ? source : "",
                     prefix_policies_target(&k->in_force[AFTER], policy).text,
                     names.count > 1 ? " for the first of them" : "");
}

void describe_stricter(const struct compared *k, json_t *stricter, struct change_words *w)
{
    for (struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++)
        if (p->has_new_rules && p->version[BEFORE] != NULL && p->version[AFTER] != NULL)
            describe_replaced(k, p, stricter, w);

    for (const struct compared_policy *p = k->policies; p < k->policies + k->policy_count; p++)
        if (p->version[AFTER] != NULL)
            describe_remaining(k, p->version[AFTER], stricter, w);
}
