/* join_defaults: asks the kernel and the TPM. */
#include "orchestrator/client/join/join_defaults.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/mutant.h"
#include "common/evidence/boot_pcrs.h"
#include "orchestrator/attest/settings.h"
#include "orchestrator/client/boot_log.h"
#include "orchestrator/client/path.h"
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PCR(index) (UINT32_C(1) << (index))
#define BOOT_PCRS (PCR(4) | PCR(7))             /* the boot loader, and Secure Boot's state */
#define KERNEL_PCRS (PCR(8) | PCR(9) | PCR(11)) /* GRUB measures into the first two, and systemd-stub into the last */
#define ADDITION_PCRS (PCR(12) | PCR(13))       /* what systemd-stub adds to the command line and the initramfs */

int join_defaults_name(const char *argument, name_text ret, struct err *err)
{
    char name[HOST_NAME_MAX + 1] = "";
    (void)gethostname(name, sizeof(name));
    name[strcspn(name, ".")] = '\0';
    for (char *c = name; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);

    if (!name_ok(bytes_str(name)) || str_equal(name, "localhost"))
        return err_set(err, ERR_USAGE, "the host name '%s' cannot be this machine's name in the network: give %s", name,
                       argument);
    words_copy(ret, sizeof(name_text), name);
    return 0;
}

const char *join_defaults_fleet_certificate(const struct client_config *c)
{
    if (c == NULL || c->device_key != NULL)
        return NULL;

    for (size_t i = 0; i < c->attester_count; i++) {
        const char *const *settings = (const char *const *)c->attesters[i];
        if (str_equal(settings_text(settings, "kind", ""), "tpm2"))
            return settings_at(settings, "certificate", 0);
    }
    return NULL;
}

const char *join_defaults_tcti(void)
{
    const char *given = getenv("ENFILADE_TCTI");
    if (given != NULL && given[0] != '\0')
        return given;
    return path_is_directory(path_in_sysfs("class/tpmrm/tpmrm0").text) ? TPM_DEVICE_DEFAULT : NULL;
}

/* The variable has four bytes of attributes before its value. */
static bool has_secure_boot(void)
{
    const struct path path = path_in_sysfs("firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c");

    CLEANUP(buf_done) struct buf value;
    return file_read(path.text, 5, &value, &(struct err){0}) == 0 && value.len == 5 && value.p[4] == 1;
}

static bool has_log_with_program_in_pcr2(void)
{
    CLEANUP(boot_log_close) struct boot_log b = {0};
    const struct path path = path_in_sysfs("kernel/security/tpm0/binary_bios_measurements");
    return boot_log_open(&b, path.text, HASH_LEN, false, &(struct err){0}) == 0 && event_log_boot_pcr(&b.log) == 2;
}

static bool is_measured(struct bytes value)
{
    return !bytes_is_zero(value) && !boot_pcrs_is_constant(value);
}

/* Under Secure Boot, PCR 7 alone survives kernel updates. If the firmware has not measured it, it proves nothing. */
static uint32_t default_pcrs(const struct bytes *values)
{
    if (has_secure_boot() && is_measured(values[7]))
        return JOIN_PCRS_SECURE_BOOT;

    uint32_t chosen = BOOT_PCRS;
    for (unsigned i = 0; i < JOIN_WORKLOAD_PCR_COUNT; i++)
        if (!bytes_is_zero(values[i]))
            chosen |= PCR(i) & (KERNEL_PCRS | ADDITION_PCRS);
    if ((chosen & PCR(11)) != 0) /* a unified kernel image, for which zeros mean that nothing was added */
        chosen |= ADDITION_PCRS;
    return chosen;
}

int join_defaults_pcrs(struct tpm *tpm, uint32_t required, struct join_pcrs *ret, struct err *err)
{
    static const uint8_t bind[64] = {0};
    const struct registers wanted = {
        .bank = {PCR(2) | (required != 0 ? required : BOOT_PCRS | KERNEL_PCRS | ADDITION_PCRS)}};
    CLEANUP(tpm_quote_done) struct tpm_quote quote = {0};
    TRY(tpm_quote(tpm, bind, wanted, &quote, err));

    struct bytes values[JOIN_WORKLOAD_PCR_COUNT] = {0};
    struct cursor c = {buf_view(&quote.pcrs)};
    for (unsigned i = 0; i < JOIN_WORKLOAD_PCR_COUNT; i++) {
        if ((quote.registers.bank[0] & PCR(i)) == 0)
            continue;
        if (cursor_take(&c, HASH_LEN, &values[i]) != 0)
            return err_set(err, ERR_EVIDENCE, "the TPM returned too few PCRs");
        memcpy(ret->values[i], values[i].p, HASH_LEN);
    }

    uint32_t chosen = required != 0 ? required : default_pcrs(values);
    const bool has_pcr4 = (chosen & PCR(4)) != 0;
    ret->has_added_pcr2 = has_pcr4 && (boot_pcrs_is_constant(values[4]) || has_log_with_program_in_pcr2());
    if (ret->has_added_pcr2)
        chosen |= mutant("BOOT_REGISTER") ? 0 : PCR(2);

    ret->covers_boot_program = has_pcr4 && is_measured(values[ret->has_added_pcr2 ? 2 : 4]);
    ret->chosen = chosen & quote.registers.bank[0];
    return 0;
}
