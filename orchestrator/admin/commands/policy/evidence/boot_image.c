/* boot_image: recognises the kind of file, and reads the boot loaders and the hosts' event logs. */
#include "orchestrator/admin/commands/policy/evidence/boot_image.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/yaml.h"
#include "common/evidence/boot_pcrs.h"
#include "common/evidence/uki.h"
#include "orchestrator/client/boot_log.h"
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#define OTHER_KIND "neither a unified kernel image nor the output of `systemd-measure calculate`"

const struct claim_rule *boot_image_rule(const struct evidence_format *format)
{
    for (size_t i = 0; format != NULL && format->rules[i].key != NULL; i++)
        if (boot_pcrs_is_rule(&format->rules[i]))
            return &format->rules[i];
    return NULL;
}

bool boot_image_has_options(const struct boot_image_options *o)
{
    return o->needed_in.count + o->loaders.count + o->event_logs.count > 0;
}

int boot_image_needed_in(const struct boot_image_options *o, unsigned *ret, struct err *err)
{
    unsigned needed_in = 0;
    for (size_t i = 0; i < o->needed_in.count; i++) {
        if (str_equal(o->needed_in.at[i], "initramfs"))
            needed_in |= NEEDED_IN_INITRAMFS;
        else if (str_equal(o->needed_in.at[i], "system"))
            needed_in |= NEEDED_IN_SYSTEM;
        else if (str_equal(o->needed_in.at[i], "enter-initrd"))
            needed_in |= NEEDED_IN_ENTER_INITRD;
        else
            return err_set(err, ERR_USAGE, "--needed-in: must be initramfs or system, or enter-initrd");
    }

    *ret = needed_in != 0 ? needed_in : NEEDED_IN_INITRAMFS;
    return 0;
}

bool boot_image_is_binary(struct bytes file)
{
    return file.len > 0 && memchr(file.p, 0, file.len) != NULL;
}

/* A measurement in base64 may begin with MZ too. */
static bool is_program(const char *path, struct bytes file)
{
    return fnmatch("*.efi", path, FNM_CASEFOLD) == 0 ||
           (file.len > 2 && memcmp(file.p, "MZ", 2) == 0 && boot_image_is_binary(file));
}

static int name_file(int rc, const char *path, struct err *err)
{
    return rc == ERR_FORMAT ? err_wrap(err, ERR_USAGE, "%s", path) : rc;
}

static int read_loader(const char *path, struct buf *file, struct pe_image *ret, struct err *err)
{
    TRY(file_read(path, BOOT_IMAGE_MAX, file, err));
    return name_file(pe_image_read(buf_view(file), ret, err), path, err);
}

static void warn(const char *path, const char *text)
{
    (void)fprintf(stderr, "enfilade: warning: %s %s\n", path, text);
}

/* The image changes neither the firmware nor its drivers. PCR 7 also shows the keys that have verified the boot, so it
 * is known only if the host already runs such an image. */
static int add_host(const struct event_log *log, struct boot_values *to)
{
    static const unsigned indexes[] = {0, 2, 3, 6, 7};
    uint8_t value[HASH512_LEN];
    TRY(event_log_replay(log, BOOT_PHASES_PCR, value));

    const size_t count = bytes_is_zero(BYTES_OF(value)) ? COUNT_OF(indexes) - 1 : COUNT_OF(indexes);
    for (size_t i = 0; i < count; i++) {
        if (indexes[i] == to->boot_pcr)
            continue;
        TRY(event_log_replay(log, indexes[i], value));
        TRY(boot_phases_add_value(to, indexes[i], value));
    }
    return 0;
}

/* PCR 4 stays among the values, because it shows that no other firmware has started a program that extends PCR 2. */
static int set_boot_pcr(const char *path, const struct event_log *log, struct boot_values *to, struct err *err)
{
    const unsigned index = event_log_boot_pcr(log);
    if (to->boot_pcr != 0 && to->boot_pcr != index)
        return err_set(err, ERR_USAGE,
                       "%s has the boot program in PCR %u, unlike the log before it: use a separate factor and build "
                       "name for each kind of machine",
                       path, index);
    to->boot_pcr = index;
    if (index == 4)
        return 0;

    warn(path, "has the boot program in PCR 2, after the partition table. The values hold only for disks with the "
               "same table");
    uint8_t value[HASH512_LEN];
    TRY(event_log_replay(log, 4, value));
    return boot_phases_add_value(to, 4, value);
}

static int read_firmware(const char *path, bool is_for_one_host, uint8_t ret[HASH512_LEN], struct boot_values *to,
                         struct err *err)
{
    CLEANUP(boot_log_close) struct boot_log b = {.log.count = 0};
    bool has_program = false;
    TRY(boot_log_open(&b, path, to->digest_len, false, err));
    TRY(name_file(event_log_replay_firmware(&b.log, ret, &has_program, err), path, err));
    TRY(set_boot_pcr(path, &b.log, to, err));

    if (has_program)
        warn(path, "shows a program of the firmware, which must run at every boot. If you used the firmware's menu, "
                   "restart without it and take the log again");
    if (is_for_one_host)
        return add_host(&b.log, to);
    return 0;
}

static void warn_of_image(const char *path, const struct uki_boot *boot)
{
    if (boot->firmware_count == 0)
        warn(path, "is assumed to boot under OVMF. Many physical machines and Google's TDX VMs have other values, "
                   "which the nodes would refuse. Give a host's log with --event-log");
    if (uki_newest_release(boot) > UKI_NEWEST_TESTED)
        warn(path, "boots with a newer systemd than was tested, which may measure more. Boot it twice on one host "
                   "before you update the others");
    if ((boot->needed_in & (NEEDED_IN_INITRAMFS | NEEDED_IN_SYSTEM)) == NEEDED_IN_INITRAMFS)
        warn(path,
             "shows no sign of measuring boot phases, so any root that it starts may get the secret. Build its "
             "initramfs with the present enfilade-disks, or give --needed-in enter-initrd if it does measure them");
    if ((boot->needed_in & NEEDED_IN_SYSTEM) != 0 && !uki_has_verity_root(&boot->image))
        warn(path, "has no roothash= in its command line, so any disk that it boots gets the secret. Use a dm-verity "
                   "root, or --needed-in initramfs");
}

static int of_image(const char *path, struct bytes file, const struct boot_image_options *o, unsigned needed_in,
                    struct boot_values *to, struct err *err)
{
    const struct cli_list *loaders = &o->loaders, *logs = &o->event_logs;
    struct uki_boot boot = {.loader_count = loaders->count, .firmware_count = logs->count, .needed_in = needed_in};
    struct buf files[UKI_LOADERS_MAX] = {0};
    if (loaders->count > UKI_LOADERS_MAX)
        return err_set(err, ERR_USAGE, "--loader: give at most %u programs", UKI_LOADERS_MAX);
    if (logs->count > (o->is_for_one_host ? 1 : UKI_FIRMWARES_MAX))
        return err_set(err, ERR_USAGE, "--event-log: give one log to check a host, and otherwise at most %u",
                       UKI_FIRMWARES_MAX);

    if (logs->count == 0)
        to->boot_pcr = 4;
    for (size_t i = 0; i < logs->count; i++)
        TRY(read_firmware(logs->at[i], o->is_for_one_host, boot.firmwares[i], to, err));

    int rc = name_file(pe_image_read(file, &boot.image, err), path, err);
    if (rc == 0 && (needed_in & NEEDED_IN_INITRAMFS) != 0 && uki_measures_phases(&boot.image))
        boot.needed_in = (needed_in & NEEDED_IN_SYSTEM) | NEEDED_IN_ENTER_INITRD;
    for (size_t i = 0; rc == 0 && i < loaders->count; i++)
        rc = read_loader(loaders->at[i], &files[i], &boot.loaders[i], err);
    if (rc == 0)
        rc = name_file(uki_predict(&boot, to, err), path, err);
    if (rc == 0)
        warn_of_image(path, &boot);

    for (size_t i = 0; i < loaders->count; i++)
        buf_done(&files[i]);
    return rc;
}

int boot_image_values(const char *path, struct bytes file, const struct evidence_format *format,
                      const struct boot_image_options *o, struct boot_values *ret, struct err *err)
{
    const struct claim_rule *rule = boot_image_rule(format);
    unsigned needed_in = 0;
    TRY(boot_image_needed_in(o, &needed_in, err));
    *ret = (struct boot_values){.digest_len = rule != NULL ? rule->len : HASH_LEN};

    bool is_image = is_program(path, file);
    int rc = 0;
    if (!is_image)
        rc = name_file(uki_read_measure(file, needed_in, ret, err), path, err);
    if (rc == ERR_NOT_FOUND && boot_image_has_options(o))
        return err_set(err, ERR_USAGE,
                       "%s: --event-log, --needed-in and --loader do not apply, because it is " OTHER_KIND, path);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;

    if (rule == NULL)
        return err_set(err, ERR_USAGE, "%s: the values of a boot are a TPM's PCRs: give --format tpm2 or nitrotpm",
                       path);
    if (is_image)
        return of_image(path, file, o, needed_in, ret, err);
    if (o->loaders.count + o->event_logs.count > 0)
        return err_set(err, ERR_USAGE,
                       "%s: --event-log or --loader needs the image itself, because systemd-measure omits PCR 4", path);
    return 0;
}

int boot_image_read(const char *path, const struct evidence_format *format, const struct boot_image_options *o,
                    struct boot_values *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf file = {0};
    TRY(file_read(path, BOOT_IMAGE_MAX, &file, err));
    TRY(boot_image_values(path, buf_view(&file), format, o, ret, err));
    if (ret->count == 0)
        return err_set(err, ERR_USAGE, "%s: " OTHER_KIND, path);
    return 0;
}
