/* boot_pcrs: knows what each PCR measures.
 *
 * Sources: TCG PC Client Platform Firmware Profile and TPM Profile. */
#include "common/evidence/boot_pcrs.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/evidence/boot_phases.h"
#include "common/evidence/build_terms.h"
#include <stdio.h>
#include <string.h>

#define PCR_COUNT 24
#define PCR(index) (UINT32_C(1) << (index))
#define FIRMWARE_PCRS (PCR(8) - 1)
#define DYNAMIC_LAUNCH_PCRS (PCR(17) | PCR(18))
#define LOADER_PCRS (PCR(4) | PCR(7) | DYNAMIC_LAUNCH_PCRS) /* the loader, or who signed it */
#define KERNEL_PCRS (PCR(8) | PCR(9) | PCR(11))             /* GRUB uses the first two, and systemd-stub the last */
#define RESETTABLE_PCRS (PCR(16) | PCR(23))

bool boot_pcrs_is_constant(struct bytes value)
{
    const struct bytes separator = BYTES("\0\0\0", 4), calling = bytes_str("Calling EFI Application from Boot Option");
    const struct bytes orders[][2] = {
        {separator}, {calling, separator}, {separator, calling}, {bytes_str("BOOT ATTEMPTS OMITTED"), separator}};

    for (size_t i = 0; i < COUNT_OF(orders); i++) {
        const struct bytes events[] = {orders[i][0], orders[i][1], bytes_str(BOOT_PHASES_SEPARATOR)};
        uint8_t reached[HASH512_LEN] = {0};
        for (size_t k = 0; k < COUNT_OF(events); k++)
            if (events[k].len > 0 && boot_phases_measure(reached, value.len, events[k]) == 0 &&
                bytes_equal(BYTES(reached, value.len), value))
                return true;
    }
    return false;
}

/* An unused PCR is all zeros, or all ones if it belongs to a dynamic launch that did not happen. */
static bool admits_unused(const struct value_list *l)
{
    for (size_t i = 0; i < l->count; i++)
        if (bytes_is_zero(l->decoded[i]) || l->texts[i][strspn(l->texts[i], "f")] == '\0')
            return true;
    return false;
}

bool boot_pcrs_is_rule(const struct claim_rule *rule)
{
    return rule->kind == RULE_REGISTERS && str_starts_with(rule->claim, "pcrs.sha");
}

/* Returns whether the factor requires a value other than zero for this key, or leaves it to signers. */
static bool is_pinned(const struct reference *want, const char *key)
{
    for (size_t i = 0; want->known->rules[i].key != NULL; i++)
        if (str_equal(want->known->rules[i].key, key))
            return (want->terms[i].count > 0 && !admits_unused(want->terms[i].lists)) ||
                   build_terms_cover(want->builds, &want->known->rules[i]);
    return false;
}

/* Returns whether the factor requires any value for this key, even zero. */
static bool is_read(const struct reference *want, const char *key)
{
    for (size_t i = 0; want->known->rules[i].key != NULL; i++)
        if (str_equal(want->known->rules[i].key, key))
            return want->terms[i].count > 0 || build_terms_cover(want->builds, &want->known->rules[i]);
    return false;
}

static bool admits_constant(const struct value_list *l)
{
    for (size_t i = 0; l->index < 8 && i < l->count; i++)
        if (boot_pcrs_is_constant(l->decoded[i]))
            return true;
    return false;
}

/* Returns a bit for each PCR that the factor reads, except those whose values `is_skipped` selects. It may be NULL. */
static uint32_t pcrs_of(const struct reference *want, bool (*is_skipped)(const struct value_list *))
{
    uint32_t bits = 0;
    for (size_t i = 0; want->known->rules[i].key != NULL; i++) {
        const struct rule_value *t = &want->terms[i];
        if (!boot_pcrs_is_rule(&want->known->rules[i]))
            continue;
        bits |= build_terms_registers(want->builds, &want->known->rules[i]);
        for (size_t j = 0; j < t->count; j++)
            if (is_skipped == NULL || !is_skipped(&t->lists[j]))
                bits |= PCR(t->lists[j].index);
    }
    return bits;
}

uint32_t boot_pcrs_read(const struct reference *want)
{
    return pcrs_of(want, NULL);
}

/* systemd-stub measures what is added to an image's command line into PCR 12, and GRUB measures the command line into
 * PCR 8. TDX maps PCRs 2 to 6 to RTMR 1, and PCRs 8 to 15 to RTMR 2 (UEFI 2.10, section 38.4.1). */
const char *boot_pcrs_command_line_gap(const struct reference *want)
{
    const uint32_t named = boot_pcrs_read(want);
    if ((named & PCR(11)) != 0 && (named & PCR(12)) == 0)
        return "PCR 11 is read without PCR 12, so the same image passes with another kernel command line, even under "
               "Secure Boot. Add PCRs 12 and 13, also if they are zero";

    if (str_equal(want->format, "nitrotpm") && named != 0 && (named & (PCR(8) | PCR(12))) == 0)
        return "neither PCR 12 nor PCR 8 is read, so the same image passes with another kernel command line. Add PCRs "
               "12 and 13, also if they are zero, or PCRs 8 and 9 with GRUB";

    if (str_equal(want->format, "tdx") && is_pinned(want, "rtmr1") && !is_read(want, "rtmr2"))
        return "rtmr1 is read without rtmr2, so the same kernel passes with another command line or initramfs. Add "
               "rtmr2";
    return NULL;
}

void boot_pcrs_check(const struct reference *want, boot_pcrs_warn warn, void *arg)
{
    const uint32_t named = boot_pcrs_read(want), constant = named & ~pcrs_of(want, admits_constant);
    uint32_t measured = pcrs_of(want, admits_unused) & ~constant;
    const char *gap = boot_pcrs_command_line_gap(want);
    if (gap != NULL)
        warn(arg, "no-command-line", want->format, gap);

    if (str_equal(want->format, "tdx") && is_pinned(want, "rtmr2") && !is_read(want, "rtmr1"))
        warn(arg, "no-loader-rtmr", want->format,
             "rtmr2 is read without rtmr1: the same firmware can boot another system that reproduces it. Add rtmr1");

    for (unsigned i = 0; i < PCR_COUNT; i++) {
        char text[128];
        if ((named & RESETTABLE_PCRS & PCR(i)) == 0)
            continue;

        (void)snprintf(text, sizeof(text), "PCR %u proves nothing: software can reset it and extend it to any value",
                       i);
        warn(arg, "resettable-pcr", number_text(i).text, text);
    }

    /* Firmware that leaves PCR 4 constant may measure the boot program into PCR 2. PCR 2 alone does not show that,
     * because under other firmware the boot program could extend it. */
    if ((constant & PCR(4)) != 0 && (measured & PCR(2)) != 0)
        measured |= PCR(4);
    else if ((constant & PCR(4)) != 0)
        warn(arg, "no-boot-program", want->format,
             "PCR 4 holds only the firmware's constant events, so it admits any boot program. Keep it, and add PCR 2 "
             "if the firmware measures the program there, as on Google's TDX VMs");

    if (named != 0 && (measured & (FIRMWARE_PCRS | DYNAMIC_LAUNCH_PCRS)) == 0)
        warn(arg, "no-boot-pcr", want->format,
             "no boot PCR (0 to 7) holds a measurement: any other system that boots on the machine can reproduce these "
             "values. Add PCRs 4 and 7");
    else if (named != 0 && (measured & LOADER_PCRS) == 0)
        warn(arg, "no-loader-pcr", want->format,
             "neither PCR 4 nor 7 holds a measurement: the same firmware can boot another system "
             "that reproduces these values. Add both");
    else if ((measured & (LOADER_PCRS | KERNEL_PCRS)) == PCR(7))
        warn(arg, "only-secure-boot", want->format,
             "PCR 7 does not identify the system: anything that boots under the same Secure Boot keys and settings "
             "passes, with any initramfs and command line. Add PCR 4, and PCRs 11 to 13 for a unified kernel image or "
             "PCRs 8 and 9 with GRUB");
}

/* The customers of AWS and Google can set neither host data nor an ID block. */
const char *boot_pcrs_firmware_only(const struct reference *want)
{
    if (str_equal(want->format, "snp") && !is_pinned(want, "host_data") && !is_pinned(want, "id_key_digest") &&
        !is_pinned(want, "author_key_digest"))
        return "on AWS and Google Cloud, the SEV-SNP measurement covers only the firmware, so any customer's VM "
               "passes. Require the virtual TPM too. On your own host, measure the kernel and set host_data";

    if (str_equal(want->format, "tdx") && !is_pinned(want, "rtmr1") && !is_pinned(want, "rtmr2"))
        return "MRTD usually covers only the firmware, so any VM that uses the same firmware passes. Require the "
               "values of rtmr1 and rtmr2 too";
    return NULL;
}
