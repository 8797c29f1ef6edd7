/* uki: repeats what the firmware and systemd-stub measure. */
#include "common/evidence/uki.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define FIRST_MEASURING_STUB 252u
#define FIRST_SILENT_LOADER 255u /* earlier releases of systemd-boot pass the image its own command line */
#define FIRST_SEPARATING_RELEASE 261u
#define PADDING_FACTOR_MAX 32u /* ukify pads the kernel to the size that it has when it runs */
#define COMMAND_LINE_MAX 4096u

static const uint8_t zeros[HASH512_LEN];

static const struct measured { /* in the order of measuring */
    const char *name;
    unsigned since; /* the stub's release */
} measured[] = {{".linux", 252}, {".osrel", 252},   {".cmdline", 252}, {".initrd", 252},
                {".ucode", 256}, {".splash", 252},  {".dtb", 252},     {".uname", 254},
                {".sbat", 254},  {".pcrpkey", 252}, {".hwids", 257}};

/* Returns an empty view if the section is missing. */
static struct bytes text_of(const struct pe_image *image, const char *name)
{
    const struct pe_section *s = pe_image_find(image, name);
    if (s == NULL)
        return BYTES_NONE;
    return BYTES(s->data.p, strnlen((const char *)s->data.p, min_u64(s->loaded_len, s->data.len)));
}

/* `program` is "systemd-stub " or "systemd-boot ". Returns 0 if the image is something else. */
static unsigned release_of(const struct pe_image *image, const char *program)
{
    struct bytes magic = text_of(image, ".sdmagic");
    const uint8_t *at = bytes_find(magic, program);
    if (at == NULL)
        return 0;

    const uint8_t *end = magic.p + magic.len;
    at += strlen(program);
    if (at < end && *at == 'v')
        at++;

    unsigned release = 0;
    for (; at < end && isdigit(*at) && release < 1000; at++)
        release = 10 * release + (unsigned)(*at - '0');
    return release;
}

unsigned uki_newest_release(const struct uki_boot *boot)
{
    uint64_t newest = release_of(&boot->image, "systemd-stub ");
    for (size_t i = 0; i < boot->loader_count; i++)
        newest = max_u64(newest, release_of(&boot->loaders[i], "systemd-boot "));
    return (unsigned)newest;
}

/* The mark is the name of a file in an uncompressed archive before the compressed one. */
bool uki_measures_phases(const struct pe_image *image)
{
    static const char mark[] = "enfilade-measures-phases";
    const struct pe_section *s = pe_image_find(image, ".initrd");
    return s != NULL && s->data.len > 0 && memmem(s->data.p, s->data.len, mark, sizeof(mark)) != NULL;
}

bool uki_has_verity_root(const struct pe_image *image)
{
    static const char key[] = "roothash=";
    struct bytes line = text_of(image, ".cmdline");
    for (size_t i = 0; i + strlen(key) < line.len; i++) {
        bool begins_word = i == 0 || isspace(line.p[i - 1]);
        if (begins_word && memcmp(line.p + i, key, strlen(key)) == 0 && isxdigit(line.p[i + strlen(key)]))
            return true;
    }
    return false;
}

static int check_kind(const struct pe_image *image, unsigned release, struct err *err)
{
    static const char *const chosen_at_boot[] = {".profile", ".dtbauto", ".efifw"};
    if (release == 0 || pe_image_find(image, ".linux") == NULL)
        return err_set(err, ERR_FORMAT,
                       "an EFI program, but not a unified kernel image, which has systemd-stub and a .linux section. "
                       "Build one with ukify, and name a boot loader with --loader");
    if (release < FIRST_MEASURING_STUB)
        return err_set(err, ERR_FORMAT, "systemd-stub %u does not measure the image: use release %u or later", release,
                       FIRST_MEASURING_STUB);

    for (size_t i = 0; i < COUNT_OF(chosen_at_boot); i++)
        if (pe_image_find(image, chosen_at_boot[i]) != NULL)
            return err_set(err, ERR_FORMAT,
                           "the image has a %s section, so its values depend on a choice at boot: take them from a "
                           "sample of `enfilade device evidence`",
                           chosen_at_boot[i]);
    return 0;
}

/* The stub measures a section as it lies in memory. The caller frees *ret. */
static int load(const struct pe_image *image, const struct pe_section *s, uint8_t **ret, struct err *err)
{
    for (const struct pe_section *o = image->sections; o < image->sections + image->section_count; o++) {
        bool overlaps = o->address < s->address + s->loaded_len && s->address < o->address + o->loaded_len;
        if (o != s && o->loaded_len > 0 && (overlaps || str_equal(o->name, s->name)))
            return err_set(err, ERR_FORMAT, "the section %s is repeated or overlaps another: build the image again",
                           s->name);
    }

    if (s->loaded_len > PADDING_FACTOR_MAX * image->file.len)
        return err_set(err, ERR_FORMAT, "the section %s is far larger than the file: build the image again", s->name);

    *ret = calloc(1, s->loaded_len);
    if (*ret == NULL)
        return ERR_NOMEM;
    memcpy(*ret, s->data.p, min_u64(s->loaded_len, s->data.len));
    return 0;
}

/* The stub has the firmware load and measure the kernel, except under Secure Boot and from release 258 on. */
static int add_with_kernel(struct bytes kernel, uint8_t *value, struct boot_values *to, struct err *err)
{
    if (!bytes_start_with(kernel, "MZ"))
        return 0;

    struct pe_image inner;
    if (pe_image_read(kernel, &inner, err) != 0)
        return err_wrap(err, ERR_FORMAT, "the kernel in .linux");

    TRY(pe_image_measure(&inner, value, to->digest_len));
    return boot_phases_add_value(to, to->boot_pcr, value);
}

/* Adds the values of the PCR into which the firmware measures each program that it starts. */
static int add_programs(const struct uki_boot *boot, const uint8_t *firmware, struct boot_values *to, struct err *err)
{
    const struct pe_section *kernel = pe_image_find(&boot->image, ".linux");
    uint8_t value[HASH512_LEN], *loaded = NULL;
    memcpy(value, firmware, HASH512_LEN);

    for (size_t i = 0; i < boot->loader_count; i++)
        TRY(pe_image_measure(&boot->loaders[i], value, to->digest_len));
    TRY(pe_image_measure(&boot->image, value, to->digest_len));
    TRY(boot_phases_add_value(to, to->boot_pcr, value));

    TRY(load(&boot->image, kernel, &loaded, err));
    int rc = add_with_kernel(BYTES(loaded, kernel->loaded_len), value, to, err);
    free(loaded);
    return rc;
}

static int add_firmwares(const struct uki_boot *boot, struct boot_values *to, struct err *err)
{
    for (size_t i = 0; i < boot->firmware_count; i++)
        TRY(add_programs(boot, boot->firmwares[i], to, err));
    if (boot->firmware_count > 0)
        return 0;

    uint8_t ovmf[HASH512_LEN] = {0};
    TRY(boot_phases_measure(ovmf, to->digest_len, bytes_str("Calling EFI Application from Boot Option")));
    TRY(boot_phases_measure(ovmf, to->digest_len, BYTES(zeros, 4))); /* the firmware's separator */
    return add_programs(boot, ovmf, to, err);
}

/* Adds the values of PCR 11, into which the stub measures the name and the content of each section. */
static int add_sections(const struct uki_boot *boot, unsigned release, struct boot_values *to, struct err *err)
{
    uint8_t value[HASH512_LEN] = {0};
    for (size_t i = 0; i < COUNT_OF(measured); i++) {
        const struct pe_section *s = pe_image_find(&boot->image, measured[i].name);
        uint8_t *loaded = NULL;
        if (s == NULL || release < measured[i].since)
            continue;

        TRY(boot_phases_measure(value, to->digest_len, BYTES(s->name, strlen(s->name) + 1)));
        TRY(load(&boot->image, s, &loaded, err));
        int rc = boot_phases_measure(value, to->digest_len, BYTES(loaded, s->loaded_len));
        free(loaded);
        TRY(rc);
    }

    return boot_phases_add(to, value, boot->needed_in, uki_has_verity_root(&boot->image));
}

/* The loader measures the command line that it passes, in UTF-16. Without Secure Boot, the stub measures it again. */
static int add_passed_line(struct bytes line, struct boot_values *to, struct err *err)
{
    uint8_t wide[2 * COMMAND_LINE_MAX + 2] = {0}, value[HASH512_LEN] = {0};
    if (line.len > 0 && line.p[line.len - 1] == '\n')
        line.len--;

    for (size_t i = 0; i < line.len; i++) {
        if (i == COMMAND_LINE_MAX || line.p[i] < ' ' || line.p[i] > '~')
            return err_set(err, ERR_FORMAT,
                           "with systemd-boot before release %u, the command line must be one line of at most %u ASCII "
                           "characters",
                           FIRST_SILENT_LOADER, COMMAND_LINE_MAX);
        wide[2 * i] = line.p[i];
    }

    if (line.len == 0)
        return 0;

    for (int i = 0; i < 2; i++) {
        TRY(boot_phases_measure(value, to->digest_len, BYTES(wide, 2 * line.len + 2)));
        TRY(boot_phases_add_value(to, 12, value));
    }
    return 0;
}

/* The values without the separator stay, because not every initramfs has the service that measures it. */
static int add_separated(struct boot_values *to)
{
    const size_t count = to->count;
    for (size_t i = 0; i < count; i++) {
        struct boot_value v = to->at[i];
        TRY(boot_phases_separate(v.index, v.value, to->digest_len));
        TRY(boot_phases_add_value(to, v.index, v.value));
    }

    for (size_t i = count; i < to->count; i++)
        to->at[i].is_separated = true;
    return 0;
}

static int predict(const struct uki_boot *boot, struct boot_values *to, struct err *err)
{
    unsigned release = release_of(&boot->image, "systemd-stub "), loader = 0;
    TRY(check_kind(&boot->image, release, err));
    TRY(add_firmwares(boot, to, err));
    TRY(add_sections(boot, release, to, err));

    TRY(boot_phases_add_value(to, 12, zeros));
    if (boot->loader_count > 0)
        loader = release_of(&boot->loaders[boot->loader_count - 1], "systemd-boot ");
    if (loader != 0 && loader < FIRST_SILENT_LOADER)
        TRY(add_passed_line(text_of(&boot->image, ".cmdline"), to, err));

    TRY(boot_phases_add_value(to, 13, zeros));
    if (release >= FIRST_SEPARATING_RELEASE)
        return add_separated(to);
    return 0;
}

int uki_predict(const struct uki_boot *boot, struct boot_values *to, struct err *err)
{
    int rc = predict(boot, to, err);
    if (rc == ERR_NOMEM)
        return err_set(err, rc, "out of memory");
    return rc;
}
