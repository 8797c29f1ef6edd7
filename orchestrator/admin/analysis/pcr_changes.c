/* pcr_changes: compares each factor with the most similar one that the same workload had before.
 *
 * Sources: TCG PC Client Platform Firmware Profile; the UAPI Group's Linux TPM PCR Registry. */
#include "orchestrator/admin/analysis/pcr_changes.h"
#include "common/evidence/reference.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_entries.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include <stdio.h>

#define KERNEL_PCRS (PCR_BIT(4) | PCR_BIT(8) | PCR_BIT(9) | PCR_BIT(11))

static const char *const measured[PCR_COUNT] = {
    "the firmware",
    "the firmware's settings",
    "UEFI drivers and option ROMs, and on Google's TDX VMs the boot loader and the kernel",
    "the settings of UEFI drivers",
    "the boot loader and the kernel",
    "the partition table",
    [7] = "the state and the keys of Secure Boot, so Secure Boot may now be off",
    "GRUB's commands and the kernel command line",
    "the kernel, the initramfs and other files that GRUB reads",
    "the files that IMA has checked",
    "the unified kernel image and the phase of the boot",
    "additions to the kernel command line",
    "extensions of the initramfs",
    "the keys that shim trusts",
};

struct changes {
    uint32_t changed, dropped; /* the PCRs that have a new value, and those that a new alternative lacks */
    struct access_names losers;
    bool has_kernel, has_only_secure_boot;
};

/* A factor that already admits all the values is passed over unless it has the same, because it may be one that asks
 * for more, such as approvals. */
static uint32_t find_changed(const struct pcr_entries *before, const struct reference *values)
{
    if (pcr_entries_has(before, values))
        return 0;

    uint32_t fewest = 0;
    for (size_t i = 0; i < before->count; i++) {
        const uint32_t changed = pcr_entries_changed(before->at[i], values);
        if (fewest == 0 || (changed != 0 && __builtin_popcount(changed) < __builtin_popcount(fewest)))
            fewest = changed;
    }
    return fewest;
}

/* Returns the PCRs that the factor lacks, although all factors that the workload had before list them. */
static uint32_t find_dropped(const struct pcr_entries *before, const struct reference *values)
{
    uint32_t common = before->count > 0 ? UINT32_MAX : 0;
    for (size_t i = 0; i < before->count; i++)
        common &= pcr_entries_listed(before->at[i]);
    return common & ~pcr_entries_listed(values);
}

/* Returns whether the workload keeps some factor, but none with these values. */
static bool loses_values(const struct pcr_entries *after, const struct reference *old)
{
    for (size_t i = 0; i < after->count; i++)
        if (pcr_entries_changed(after->at[i], old) == 0)
            return false;
    return after->count > 0;
}

/* Returns a bit for each PCR of a factor that checks nothing else. */
static uint32_t exact_pcrs(const struct reference *values)
{
    size_t key_count = values->builds != NULL;
    for (size_t i = 0; values->known->rules[i].key != NULL; i++)
        key_count += values->terms[i].is_given;
    return key_count == 1 ? pcr_entries_listed(values) : 0;
}

static void compare_workload(const struct factor *was, const struct factor *now, const char *workload,
                             struct changes *to)
{
    struct pcr_entries before, after;
    pcr_entries_of_tree(was, workload, &before);
    pcr_entries_of_tree(now, workload, &after);
    for (size_t i = 0; i < after.count; i++) {
        to->has_kernel |= (exact_pcrs(after.at[i]) & KERNEL_PCRS) != 0;
        to->has_only_secure_boot |= exact_pcrs(after.at[i]) == PCR_BIT(7);
        to->changed |= find_changed(&before, after.at[i]);
        if (after.count > before.count)
            to->dropped |= find_dropped(&before, after.at[i]);
    }

    bool loses = false;
    for (size_t i = 0; i < before.count; i++)
        loses |= loses_values(&after, before.at[i]);
    if (loses && !str_equal(workload, PCR_ENTRIES_UNNAMED))
        access_names_add(&to->losers, workload);
}

static struct changes compare(const struct factor *was, const struct factor *now)
{
    json_auto_t *workloads = json_pack("{sb}", PCR_ENTRIES_UNNAMED, true);
    pcr_entries_add_patterns(was, workloads);
    pcr_entries_add_patterns(now, workloads);

    struct changes found = {};
    for (EACH_MEMBER(i, workloads))
        compare_workload(was, now, json_object_iter_key(i), &found);
    return found;
}

bool pcr_changes_has_new_values(const struct policy *was, const struct policy *now)
{
    for (const struct policy_template *t = now->templates; t < now->templates + now->template_count; t++) {
        const struct policy_template *old = policy_template(was, t->name);
        for (size_t i = 0; old != NULL && i < old->stage_count; i++)
            for (const struct policy_stage *s = t->stages; s < t->stages + t->stage_count; s++)
                if (str_equal(s->name, old->stages[i].name) &&
                    compare(&old->stages[i].factors, &s->factors).changed != 0)
                    return true;
    }
    return false;
}

/* A host that loses an alternative would notice only at its next boot. */
static void describe_removed(const struct factor *was, const struct access_names *losers,
                             void (*say)(void *arg, const char *sentence), void *arg)
{
    struct pcr_entries all;
    pcr_entries_of_tree(was, NULL, &all);
    if (losers->count == 0 || (all.count < 2 && losers->count == 1)) /* the line about its values says enough */
        return;

    struct description text = access_names_describe(losers);
    description_add(&text, " ",
                    "%s with the removed values. `plan --admit` replaces earlier values where room is lacking. If this "
                    "is another plan, it may be from an outdated copy of the policy.",
                    losers->count == 1 ? "is refused if it boots" : "are refused if they boot");
    say(arg, text.text);
}

void pcr_changes_describe(const struct factor *was, const struct factor *now,
                          void (*say)(void *arg, const char *sentence), void *arg)
{
    const struct changes found = compare(was, now);
    describe_removed(was, &found.losers, say, arg);
    if (was == NULL && found.has_kernel)
        say(arg, "The next kernel or boot loader will close these secrets, until `plan --admit` adds its values.");
    if (was == NULL && found.has_only_secure_boot)
        say(arg,
            "PCR 7 alone survives kernel updates, but whoever has the machine gets its secrets until it is revoked. "
            "For exact values use `enroll --pcrs 4,7,8,9`, or boot a signed image (manual: A server with a TPM).");

    for (unsigned index = 0; index < PCR_COUNT; index++) {
        char text[160];
        (void)snprintf(text, sizeof(text), "PCR %u has a new value. It measures %s.", index,
                       measured[index] != NULL ? measured[index] : "whatever the host's software puts there");
        if ((found.changed & PCR_BIT(index)) != 0)
            say(arg, text);

        (void)snprintf(text, sizeof(text), "A new alternative does not check PCR %u.", index);
        if ((found.dropped & PCR_BIT(index)) != 0)
            say(arg, text);
    }
    if (found.changed != 0)
        say(arg, "A stolen or compromised host would look the same. Sign only if you know why these values changed.");
}
