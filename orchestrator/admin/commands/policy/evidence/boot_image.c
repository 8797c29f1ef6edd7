/* boot_image: recognises the kind of file, and reads the boot loaders. */
#include "orchestrator/admin/commands/policy/evidence/boot_image.h"
#include "common/base/cleanup.h"
#include "common/base/yaml.h"
#include "common/evidence/boot_pcrs.h"
#include "common/evidence/uki.h"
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

int boot_image_needed_in(const struct boot_image_options *o, unsigned *ret, struct err *err)
{
    unsigned needed_in = 0;
    for (size_t i = 0; i < o->needed_in.count; i++) {
        if (strcmp(o->needed_in.at[i], "initramfs") == 0)
            needed_in |= NEEDED_IN_INITRAMFS;
        else if (strcmp(o->needed_in.at[i], "system") == 0)
            needed_in |= NEEDED_IN_SYSTEM;
        else
            return err_set(err, ERR_USAGE, "--needed-in: must be initramfs or system");
    }

    *ret = needed_in != 0 ? needed_in : NEEDED_IN_INITRAMFS;
    return 0;
}

bool boot_image_is_binary(struct bytes file)
{
    return file.len > 0 && file.p[0] < 0xfe && memchr(file.p, 0, file.len) != NULL;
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

static int of_image(const char *path, struct bytes file, const struct cli_list *loaders, unsigned needed_in,
                    struct boot_values *to, struct err *err)
{
    struct uki_boot boot = {.loader_count = loaders->count, .needed_in = needed_in};
    struct buf files[UKI_LOADERS_MAX] = {0};
    if (loaders->count > UKI_LOADERS_MAX)
        return err_set(err, ERR_USAGE, "--loader: give at most %u programs", UKI_LOADERS_MAX);

    int rc = name_file(pe_image_read(file, &boot.image, err), path, err);
    for (size_t i = 0; rc == 0 && i < loaders->count; i++)
        rc = read_loader(loaders->at[i], &files[i], &boot.loaders[i], err);
    if (rc == 0)
        rc = name_file(uki_predict(&boot, to, err), path, err);

    if (rc == 0 && (needed_in & NEEDED_IN_SYSTEM) != 0 && !uki_has_verity_root(&boot.image))
        (void)fprintf(stderr,
                      "enfilade: warning: %s has no roothash= in its command line, so any disk that it boots gets the "
                      "secret. Use a dm-verity root, or --needed-in initramfs\n",
                      path);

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
    if (rc == ERR_NOT_FOUND && o->needed_in.count + o->loaders.count > 0)
        return err_set(err, ERR_USAGE, "%s: --needed-in and --loader do not apply, because it is " OTHER_KIND, path);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;

    if (rule == NULL)
        return err_set(err, ERR_USAGE, "%s: the values of a boot are a TPM's PCRs: give --format tpm2 or nitrotpm",
                       path);
    if (is_image)
        return of_image(path, file, &o->loaders, needed_in, ret, err);
    if (o->loaders.count > 0)
        return err_set(err, ERR_USAGE, "%s: --loader needs the image itself, because systemd-measure omits PCR 4",
                       path);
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
