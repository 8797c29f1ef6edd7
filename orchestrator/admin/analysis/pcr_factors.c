/* pcr_factors: compares each factor with the most similar one that the same workload had before.
 *
 * Sources: TCG PC Client Platform Firmware Profile; the UAPI Group's Linux TPM PCR Registry. */
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "common/admission/refused_values.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PCR_COUNT 24u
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

/* ---- finding factors */

json_t *pcr_factors_stages(json_t *policy)
{
    const json_t *templates = json_object_get(policy, "templates");
    json_auto_t *stages = json_array();
    for (size_t i = 0; i == 0 || i < json_array_size(templates); i++) {
        json_t *list = json_object_get(templates != NULL ? json_array_get(templates, i) : policy, "stages");
        if (list != NULL && json_array_extend(stages, list) != 0)
            return NULL;
    }
    return json_incref(stages);
}

/* `f` has the factor and its surroundings. */
static void collect(struct pcr_factor f, struct pcr_factors *to)
{
    const char *format = NULL;
    f.evidence = json_object_get(f.factor, "evidence");
    if (json_unpack(f.evidence, "{ss}", "format", &format) == 0 && str_equal(format, "tpm2"))
        to->at[to->count++] = f;

    json_t *children = NULL;
    (void)json_unpack(f.factor, "{s?o}", "all", &children);
    for (size_t i = 0; i < json_array_size(children); i++)
        (void)json_unpack(json_array_get(children, i), "{s{so}}", "device_name", "patterns", &f.names);

    (void)json_unpack(f.factor, "{s?os?{so}}", "any", &children, "at_least", "of", &children);
    for (size_t i = 0; i < json_array_size(children) && to->count < FACTOR_LEAVES_MAX; i++)
        collect((struct pcr_factor){json_array_get(children, i), NULL, f.factor, f.parent, f.names}, to);
}

void pcr_factors_list(json_t *stage, struct pcr_factors *ret)
{
    ret->count = 0;
    collect((struct pcr_factor){.factor = json_object_get(stage, "factors")}, ret);
}

bool pcr_factors_is_for(const struct pcr_factor *f, const char *workload)
{
    for (size_t i = 0; i < json_array_size(f->names); i++)
        if (fnmatch(json_string_value(json_array_get(f->names, i)), workload, 0) == 0)
            return true;
    return f->names == NULL;
}

/* ---- long lists */

bool pcr_factors_split_list(json_t *stage)
{
    json_t *factors = json_object_get(stage, "factors");
    const json_t *any = json_object_get(factors, "any");
    if (json_array_size(any) <= FACTOR_CHILDREN_MAX)
        return true;

    json_auto_t *parts = json_array();
    for (size_t i = 0; i < json_array_size(any); i++) {
        if (i % FACTOR_CHILDREN_MAX == 0)
            (void)json_array_append_new(parts, json_pack("{s[]}", "any"));
        json_t *part = json_object_get(json_array_get(parts, i / FACTOR_CHILDREN_MAX), "any");
        if (json_array_append(part, json_array_get(any, i)) != 0)
            return false;
    }
    return json_object_set(factors, "any", parts) == 0;
}

bool pcr_factors_join_lists(json_t *stage)
{
    json_t *factors = json_object_get(stage, "factors");
    const json_t *parts = json_object_get(factors, "any");
    json_auto_t *any = json_array();
    for (size_t i = 0; i < json_array_size(parts); i++) {
        json_t *part = json_object_get(json_array_get(parts, i), "any");
        if (json_array_extend(any, part) != 0)
            return part == NULL;
    }
    return json_array_size(any) <= FACTOR_CHILDREN_MAX || json_object_set(factors, "any", any) == 0;
}

/* ---- a workload's values */

json_t *pcr_factors_values(const json_t *evidence)
{
    const json_t *pcrs = json_object_get(evidence, "pcrs");
    json_t *values = json_object(), *list = NULL;
    const char *index = NULL;
    for (size_t i = 0; json_unpack(json_array_get(pcrs, i), "{ssso}", "index", &index, "values", &list) == 0; i++) {
        json_t *value = json_array_size(list) == 1 ? json_array_get(list, 0) : list;
        (void)json_object_update_new(values, json_pack("{s+O}", "pcrs.", index, value));
    }
    return values;
}

json_t *pcr_factors_enrolled(struct bytes evidence)
{
    json_auto_t *factor = evidence.len > 0 ? policy_body_tree(evidence) : NULL;
    return pcr_factors_values(json_object_get(factor, "evidence"));
}

bool pcr_factors_read_quoted(struct bytes name, struct bytes actual, json_t *values)
{
    char text[EXPLANATION_TEXT_MAX], key[PCR_KEY_MAX], hex[2 * HASH512_LEN + 1];
    WORDS_COPY_BYTES(text, actual);
    if (!bytes_is(name, REFUSED_VALUES_QUOTED) || sscanf(text, "%31[a-z0-9_.] = %128[0-9a-f]", key, hex) != 2)
        return false;
    return json_object_set_new(values, key, json_string(hex)) == 0;
}

/* ---- comparing values */

/* Returns the values of a PCR in one bank's list, or NULL. */
static json_t *values_of(json_t *bank, unsigned index)
{
    for (size_t i = 0; i < json_array_size(bank); i++) {
        const char *text = json_string_value(json_object_get(json_array_get(bank, i), "index"));
        if (text != NULL && strtoul(text, NULL, 10) == index)
            return json_object_get(json_array_get(bank, i), "values");
    }
    return NULL;
}

uint32_t pcr_factors_changed(json_t *was, json_t *now)
{
    uint32_t changed = 0;
    for (EACH_MEMBER(i, now))
        for (unsigned index = 0; index < PCR_COUNT; index++) {
            const json_t *old = values_of(json_object_get(was, json_object_iter_key(i)), index);
            if (old != NULL && !policy_body_list_includes(old, values_of(json_object_iter_value(i), index)))
                changed |= PCR_BIT(index);
        }
    return changed;
}

/* A factor that already admits all the values is passed over unless it is the same, because it may be one that asks for
 * more, such as approvals. */
static uint32_t changed_for(const struct pcr_factors *before, json_t *evidence, const char *workload)
{
    uint32_t fewest = 0;
    for (const struct pcr_factor *old = before->at; old < before->at + before->count; old++) {
        if (workload != NULL && !pcr_factors_is_for(old, workload))
            continue;
        if (json_equal(old->evidence, evidence))
            return 0;

        const uint32_t changed = pcr_factors_changed(old->evidence, evidence);
        if (fewest == 0 || (changed != 0 && __builtin_popcount(changed) < __builtin_popcount(fewest)))
            fewest = changed;
    }
    return fewest;
}

/* ---- sentences */

uint32_t pcr_factors_listed(json_t *evidence)
{
    uint32_t bits = 0;
    for (unsigned index = 0; index < PCR_COUNT; index++)
        if (values_of(json_object_get(evidence, "pcrs"), index) != NULL)
            bits |= PCR_BIT(index);
    return bits;
}

uint32_t pcr_factors_bits(json_t *values)
{
    uint32_t bits = 0;
    for (EACH_MEMBER(i, values))
        bits |= PCR_BIT(strtoul(strchr(json_object_iter_key(i), '.') + 1, NULL, 10) % PCR_COUNT);
    return bits;
}

json_t *pcr_factors_fewest(const json_t *list)
{
    json_t *fewest = json_array_get(list, 0);
    for (size_t i = 1; i < json_array_size(list); i++)
        if (__builtin_popcount(pcr_factors_listed(json_array_get(list, i))) <
            __builtin_popcount(pcr_factors_listed(fewest)))
            fewest = json_array_get(list, i);
    return fewest;
}

/* Returns a bit for each PCR of a factor that has only the keys `format` and `pcrs`. */
static uint32_t exact_pcrs(json_t *evidence)
{
    return json_object_size(evidence) == 2 ? pcr_factors_listed(evidence) : 0;
}

/* Returns the PCRs that the factor lacks, although all factors that the workload had before list them. */
static uint32_t dropped_for(const struct pcr_factors *before, json_t *evidence, const char *workload)
{
    uint32_t common = UINT32_MAX;
    for (const struct pcr_factor *old = before->at; old < before->at + before->count; old++)
        if (workload == NULL || pcr_factors_is_for(old, workload))
            common &= pcr_factors_listed(old->evidence);
    return common == UINT32_MAX ? 0 : common & ~pcr_factors_listed(evidence);
}

/* Returns whether the workload keeps some factor, but none with the old one's values. */
static bool loses_values(const struct pcr_factors *after, const struct pcr_factor *old, const char *workload)
{
    bool has_factor = false;
    for (const struct pcr_factor *f = after->at; f < after->at + after->count; f++) {
        if (!pcr_factors_is_for(f, workload))
            continue;
        if (pcr_factors_changed(f->evidence, old->evidence) == 0)
            return false;
        has_factor = true;
    }
    return has_factor;
}

/* A host that loses an alternative would notice only at its next boot. */
static void describe_removed(const struct pcr_factors *before, const struct pcr_factors *after,
                             void (*say)(void *arg, const char *sentence), void *arg)
{
    struct access_names losers = {.count = 0};
    json_auto_t *seen = json_object();
    for (const struct pcr_factor *old = before->at; old < before->at + before->count; old++)
        for (size_t i = 0; i < json_array_size(old->names); i++) {
            const char *workload = json_string_value(json_array_get(old->names, i));
            if (json_object_get(seen, workload) != NULL || !loses_values(after, old, workload))
                continue;
            (void)json_object_set_new(seen, workload, json_true());
            access_names_add(&losers, workload);
        }

    struct description text = access_names_describe(&losers);
    description_add(&text, " ",
                    "%s with the removed values. `plan --admit` replaces earlier values where room is lacking. If this "
                    "is another plan, it may be from an outdated copy of the policy.",
                    losers.count == 1 ? "is refused if it boots" : "are refused if they boot");
    if (losers.count > 0)
        say(arg, text.text);
}

bool pcr_factors_describe(json_t *was, json_t *now, void (*say)(void *arg, const char *sentence), void *arg)
{
    struct pcr_factors before, after;
    pcr_factors_list(was, &before);
    pcr_factors_list(now, &after);

    uint32_t changed = 0, dropped = 0;
    bool has_kernel = false, has_only_secure_boot = false;
    for (const struct pcr_factor *f = after.at; f < after.at + after.count; f++) {
        const uint32_t pinned = exact_pcrs(f->evidence);
        has_kernel |= (pinned & KERNEL_PCRS) != 0;
        has_only_secure_boot |= pinned == PCR_BIT(7);
        for (size_t i = 0; i == 0 || i < json_array_size(f->names); i++) {
            const char *workload = json_string_value(json_array_get(f->names, i));
            changed |= changed_for(&before, f->evidence, workload);
            dropped |= dropped_for(&before, f->evidence, workload);
        }
    }

    if (before.count > 1) /* for a single factor, the line about its values says enough */
        describe_removed(&before, &after, say, arg);
    if (was == NULL && has_kernel)
        say(arg, "The next kernel or boot loader will close these secrets, until `plan --admit` adds its values.");
    if (was == NULL && has_only_secure_boot)
        say(arg,
            "PCR 7 alone survives kernel updates, but whoever has the machine gets its secrets until it is revoked. "
            "For exact values use `enroll --pcrs 4,7,8,9`, or boot a signed image (manual: A server with a TPM).");

    for (unsigned index = 0; index < PCR_COUNT; index++) {
        char text[160];
        (void)snprintf(text, sizeof(text), "PCR %u has a new value. It measures %s.", index,
                       measured[index] != NULL ? measured[index] : "whatever the host's software puts there");
        if ((changed & PCR_BIT(index)) != 0)
            say(arg, text);

        (void)snprintf(text, sizeof(text), "A new alternative does not check PCR %u.", index);
        if (after.count > before.count && (dropped & PCR_BIT(index)) != 0)
            say(arg, text);
    }
    if (changed != 0)
        say(arg, "A stolen or compromised host would look the same. Sign only if you know why these values changed.");
    return changed != 0;
}
