/* reference: `enfilade policy reference`, which prints a policy factor that matches some evidence or an image. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/word_list.h"
#include "common/evidence/boot_pcrs.h"
#include "common/evidence/format.h"
#include "common/evidence/suggest.h"
#include "orchestrator/admin/analysis/vendor_advice.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/policy/evidence/boot_image.h"
#include "orchestrator/admin/commands/policy/evidence/expectation.h"
#include "orchestrator/admin/commands/policy/evidence/fleet.h"
#include "orchestrator/cli/cli.h"
#include <fnmatch.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

struct request {
    struct cli_list from, allow;
    const char *format, *at, *platform;
    struct sample_options options;
    struct boot_image_options boot;
    unsigned needed_in;     /* 0 unless --needed-in is given */
    struct sample *samples; /* one for each --from */
    size_t sample_count;    /* 0 for a computed measurement */
    bool is_allowed[CLI_LIST_MAX];
    struct buf out;
};

struct factor_text {
    const struct evidence_format *format;
    size_t piece;
    struct buf text;
    bool lacks_boot_pcr;
};

static void write_warning(void *factor, const char *code, const char *, const char *text)
{
    struct factor_text *t = factor;
    t->lacks_boot_pcr |= str_equal(code, "no-boot-pcr") || str_equal(code, "no-loader-pcr");
    buf_printf(&t->text, "  # warning: %s\n", text);
}

/* The factor usually goes to a file that nobody reads, so these warnings also go to stderr. */
static void announce_warning(void *factor, const char *code, const char *subject, const char *text)
{
    struct factor_text *t = factor;
    if (str_equal(code, "intel-checks")) {
        buf_str(&t->text, "  # `policy new` enables the next line in a connected network\n"
                          "  # " TCB_CHECKS "\n");
        return;
    }

    if (bytes_contain(buf_view(&t->text), text))
        return;
    write_warning(factor, code, subject, text);
    (void)fprintf(stderr, "enfilade: warning: %s\n", text);
}

/* A factor that still lacks a required key cannot be parsed here. `policy lint` prints the same warnings later. */
static void write_warnings(const struct request *r, struct factor_text *t)
{
    CLEANUP(expectation_done) struct expectation w = {.policy = NULL};
    struct err unread = {.code = 0};
    bool is_covered =
        r->samples->count > 1 || (r->options.platform == PLATFORM_OWN && str_equal(t->format->name, "snp"));
    if (expectation_parse(&w, buf_view(&t->text), "factor", &unread) == 0) {
        const char *why = is_covered ? NULL : boot_pcrs_firmware_only(&w.references[0]);
        boot_pcrs_check(&w.references[0], write_warning, t);
        if (why != NULL)
            announce_warning(t, "", "", why);
        const char *cpu = r->sample_count > 0 ? claims_text(&r->samples->pieces[t->piece].claims, "cpu") : NULL;
        vendor_advice_check(&w.references[0], cpu, announce_warning, t);
        vendor_advice_warn_of_age(&w.references[0], r->options.now_ms);
    }
}

static bool is_allowable(const struct evidence_format *f, const char *caveat)
{
    if (f->allowable == NULL)
        return false;

    for (size_t i = 0; f->allowable[i] != NULL; i++)
        if (str_equal(f->allowable[i]->name, caveat))
            return true;
    return false;
}

static void write_allowed(struct request *r, const struct evidence_format *f, struct buf *out)
{
    size_t count = 0;
    for (size_t i = 0; i < r->allow.count; i++) {
        if (!is_allowable(f, r->allow.at[i]))
            continue;
        r->is_allowed[i] = true;
        if (!word_list_has(r->allow.at, i, r->allow.at[i]))
            buf_printf(out, "%s%s", count++ == 0 ? "  allow: [" : ", ", r->allow.at[i]);
    }
    buf_str(out, count > 0 ? "]\n" : "");
}

/* Takes over the reference to `values`. */
static int write_factor(struct request *r, struct factor_text *t, json_t *values, struct err *err)
{
    bool is_named = false;
    for (const struct claim_rule *rule = t->format->rules; rule->key != NULL; rule++)
        is_named |= (rule->flags & RULE_IDENTIFIES) != 0 && json_object_get(values, rule->key) != NULL;

    suggest_write(t->format, values, &t->text);
    json_decref(values);
    write_allowed(r, t->format, &t->text);
    write_warnings(r, t);

    if (t->piece > 0 && (t->lacks_boot_pcr || !is_named))
        return err_set(err, ERR_USAGE,
                       "%s: the virtual TPM shows no measurement of the boot in PCR 4 or 7, so other "
                       "software would pass",
                       r->samples->pieces[t->piece].path.text);
    if (is_named)
        return 0;
    return err_set(
        err, ERR_USAGE,
        "%s: expected exactly one measurement of format %s; if the evidence has several parts, give its directory",
        r->from.at[0], t->format->name);
}

/* Several samples may need the same hint. */
static void write_once(const char *line, struct buf *out)
{
    if (!bytes_contain(buf_view(out), line))
        buf_str(out, line);
}

static void write_hints(const struct request *r, const struct claims *c, struct factor_text *t)
{
    vendor_advice_check_machine(c, announce_warning, t);

    char line[2 * EXPLANATION_TEXT_MAX];
    for (size_t i = 0; i < c->caveat_count; i++) {
        const struct caveat *caveat = c->caveats[i];
        bool can_allow = is_allowable(t->format, caveat->name);
        /* Nodes may have the collateral or the key. */
        if (caveat->check == CHECK_COLLATERAL || caveat == &caveat_unknown_key ||
            (can_allow && word_list_has(r->allow.at, r->allow.count, caveat->name)))
            continue;

        (void)snprintf(line, sizeof(line),
                       can_allow ? "  # refused without allow: [%s]: %s\n" : "  # always refused (%s): %s\n",
                       caveat->name, caveat->words);
        write_once(line, &t->text);
    }

    json_t *failed = claims_at(c, "failed_checks");
    for (void *at = json_object_iter(failed); at != NULL; at = json_object_iter_next(failed, at)) {
        (void)snprintf(line, sizeof(line), "  # refused by checks: %s\n", json_object_iter_key(at));
        write_once(line, &t->text);
    }

    for (const struct claim_rule *rule = t->format->rules; rule->key != NULL; rule++) {
        struct explanation found = {"", ""};
        if (rule->check == CHECK_TIME || match_default(rule, c, &found))
            continue;
        (void)snprintf(line, sizeof(line), "  # refused without %s: %s\n", rule->key, found.actual);
        write_once(line, &t->text);
    }
}

static int of_piece(struct request *r, struct factor_text *t, struct err *err)
{
    json_t *values = NULL;
    CLEANUP(buf_done) struct buf notes = {.max = SUGGEST_MAX};
    for (const struct sample *s = r->samples; s < r->samples + r->sample_count; s++)
        if (s->pieces[t->piece].unverified.code != 0)
            (void)fprintf(stderr, "enfilade: %s: these values are not verified: %s\n", s->pieces[t->piece].path.text,
                          s->pieces[t->piece].unverified.text);

    int rc = fleet_values(r->samples, r->sample_count, t->piece, r->needed_in, &notes, &values, err);
    if (rc == 0)
        rc = write_factor(r, t, values, err);
    buf_put(&t->text, buf_view(&notes));
    t->text.failed |= !buf_ok(&notes);

    for (size_t i = 0; i < r->sample_count; i++)
        write_hints(r, &r->samples[i].pieces[t->piece].claims, t);
    return rc;
}

/* Appends the factor's text, as an item of a list if the machine needs several factors. */
static void take_text(struct request *r, struct factor_text *t)
{
    struct cursor c = {buf_view(&t->text)};
    struct bytes line;
    for (const char *indent = "  - "; cursor_line(&c, &line) == 0; indent = "    ")
        buf_printf(&r->out, "%s%.*s\n", r->samples->count > 1 ? indent : "", PRINTF_BYTES(line));
    r->out.failed |= !buf_ok(&t->text);
    buf_done(&t->text);
}

static bool is_alike(const struct sample *a, const struct sample *b)
{
    for (size_t i = 0; i < a->count; i++)
        if (a->pieces[i].file.format != b->pieces[i].file.format)
            return false;
    return a->count == b->count && a->platform == b->platform;
}

/* The first sample is open already. */
static int of_samples(struct request *r, struct err *err)
{
    const struct sample *first = r->samples;
    int rc = 0;
    if (r->boot.loaders.count + r->boot.event_logs.count > 0)
        return err_set(err, ERR_USAGE,
                       "--event-log or --loader applies only to an image; a sample shows its boot by itself");
    if (r->needed_in != 0 && boot_image_rule(first->pieces[first->count - 1].file.format) == NULL)
        return err_set(err, ERR_USAGE, "--needed-in applies only to the PCRs of a TPM, and %s has none", first->path);

    for (r->sample_count = 1; r->sample_count < r->from.count; r->sample_count++) {
        struct sample *s = &r->samples[r->sample_count];
        rc = sample_open(s, r->from.at[r->sample_count], &r->options, err);
        if (rc != 0)
            return rc == ERR_FORMAT ? ERR_USAGE : rc;
        if (!is_alike(first, s))
            return err_set(err, ERR_USAGE,
                           "%s and %s differ in platform or formats: write a factor for each, and combine those with "
                           "`any`",
                           first->path, s->path);
    }

    buf_str(&r->out, first->count > 1 ? "all:\n" : "");
    for (size_t i = 0; rc == 0 && i < first->count; i++) {
        struct factor_text t = {.format = first->pieces[i].file.format, .piece = i, .text.max = SUGGEST_MAX};
        rc = of_piece(r, &t, err);
        take_text(r, &t);
    }

    if (first->platform != PLATFORM_UNKNOWN && first->platform != PLATFORM_OWN)
        buf_str(&r->out,
                "# These values do not cover the disk, unless the kernel's command line pins it with dm-verity.\n"
                "# Other customers who boot the same public image have the same measurements.\n");
    return rc;
}

/* Reports invalid JSON as such, and not as a text without a measurement. */
static int check_text(const char *path, struct bytes text, struct err *err)
{
    json_error_t fault;
    if (text.len == 0 || memchr(text.p, '{', text.len) == NULL || memchr(text.p, 0, text.len) != NULL)
        return 0;

    json_auto_t *json = json_loadb((const char *)text.p, text.len, JSON_REJECT_DUPLICATES, &fault);
    if (json == NULL)
        return err_set(err, ERR_USAGE, "%s: line %d: not JSON: %s", path, fault.line, fault.text);
    return 0;
}

static json_t *values_of_boot(const struct evidence_format *f, const struct boot_values *boot)
{
    json_t *registers = json_object();
    for (size_t i = 0; i < boot->count; i++) {
        char index[16], hex[2 * HASH512_LEN + 1];
        (void)snprintf(index, sizeof(index), "%u", boot->at[i].index);
        hex_encode(BYTES(boot->at[i].value, boot->digest_len), hex);
        if (json_object_get(registers, index) == NULL)
            (void)json_object_set_new(registers, index, json_array());
        (void)json_array_append_new(json_object_get(registers, index), json_string(hex));
    }
    return json_pack("{so}", boot_image_rule(f)->key, registers);
}

static int read_image(struct request *r, size_t index, json_t **ret, struct err *err)
{
    struct boot_values boot;
    struct bytes text;
    CLEANUP(buf_done) struct buf file;
    TRY(file_read(r->from.at[index], BOOT_IMAGE_MAX, &file, err));
    TRY(boot_image_values(r->from.at[index], buf_view(&file), r->options.format, &r->boot, &boot, err));
    if (boot.count == 0 && boot_image_is_binary(buf_view(&file)))
        return err_set(
            err, ERR_USAGE,
            "%s: neither a unified kernel image nor evidence or a measurement; if it is text, save it as UTF-8",
            r->from.at[index]);

    if (boot.count > 0 && (boot_image_rule(r->options.format)->flags & RULE_IDENTIFIES) == 0)
        return err_set(err, ERR_USAGE,
                       "%s: a factor of format %s needs more than the PCRs of an image: give a sample of `enfilade "
                       "device evidence`",
                       r->from.at[index], r->options.format->name);

    if (boot.count > 0) {
        *ret = values_of_boot(r->options.format, &boot);
        return 0;
    }

    TRY(evidence_file_read(&r->samples[index].pieces[0].file, r->from.at[index], &text, err));
    TRY(check_text(r->from.at[index], text, err));
    *ret = suggest_of_text(r->options.format, text);
    return 0;
}

static int of_measurement(struct request *r, struct err *err)
{
    struct factor_text t = {.format = r->options.format};
    const char *path = r->from.at[0];
    json_t *images[FLEET_MAX] = {NULL}, *values = NULL;
    if (t.format == NULL)
        return err_set(
            err, ERR_USAGE,
            "%s: not evidence of a known format; a computed measurement needs --format, and an image --format tpm2",
            path);

    int rc = sample_check_alone(t.format, r->options.platform, err);
    for (size_t i = 0; rc == 0 && i < r->from.count; i++)
        rc = read_image(r, i, &images[i], err);
    if (rc == 0)
        rc = fleet_of_images(images, r->from.count, &values, err);
    for (size_t i = 0; i < r->from.count; i++)
        json_decref(images[i]);
    TRY(rc);

    buf_init(&t.text, SUGGEST_MAX);
    rc = write_factor(r, &t, values, err);
    take_text(r, &t);
    return rc;
}

static int read_options(struct request *r, struct err *err)
{
    TRY(expectation_format(r->format, &r->options.format, err));
    if (r->boot.needed_in.count > 0)
        TRY(boot_image_needed_in(&r->boot, &r->needed_in, err));
    TRY(expectation_time(r->at, &r->options.now_ms, err));

    if (r->platform == NULL)
        return 0;

    for (enum platform p = PLATFORM_AWS; p < PLATFORM_COUNT; p++)
        if (str_equal(r->platform, platform_names[p]))
            r->options.platform = p;
    if (r->options.platform == PLATFORM_UNKNOWN)
        return err_set(err, ERR_USAGE, "--platform: must be aws, azure, google or own");
    return 0;
}

static int write_reference(struct request *r, struct err *err)
{
    const char *path = r->from.at[0];
    TRY(read_options(r, err));
    if (fnmatch("*.@(xml|swidtag)", path, FNM_EXTMATCH | FNM_CASEFOLD) == 0) {
        TRY(expectation_from_manifests(r->from.at, r->options.now_ms, &r->out, err));
        write_allowed(r, evidence_find(bytes_str("nvidia")), &r->out);
        return 0;
    }

    if (r->from.count > FLEET_MAX)
        return err_set(err, ERR_USAGE, "--from: give at most %d samples", FLEET_MAX);
    r->samples = alloc_zeroed(FLEET_MAX, sizeof(*r->samples));

    int rc = sample_open(r->samples, path, &r->options, err);
    if (rc == ERR_FORMAT)
        return of_measurement(r, err);
    TRY(rc);
    return of_samples(r, err);
}

static int check_allowed(const struct request *r, struct err *err)
{
    for (size_t i = 0; i < r->allow.count; i++)
        if (!r->is_allowed[i])
            return err_set(err, ERR_USAGE, "--allow %s: this evidence has no such caveat that a policy can allow",
                           r->allow.at[i]);
    return 0;
}

static int run(void *arguments, struct operands, struct err *err)
{
    struct request *r = arguments;
    if (r->from.count == 0)
        return err_set(err, ERR_USAGE, "policy reference needs --from FILE");

    buf_init(&r->out, SUGGEST_MAX);
    int result = write_reference(r, err);
    if (result == 0)
        result = check_allowed(r, err);
    if (result == 0)
        result = cli_print(&r->out);

    buf_done(&r->out);
    for (size_t i = 0; r->samples != NULL && i < FLEET_MAX; i++)
        sample_close(&r->samples[i]);
    free(r->samples);
    return result;
}

static const struct command_option options[] = {
    OPTION_LIST(struct request, from, "from", "FILE",
                "The input. It can be the directory that `device evidence` wrote, one piece of evidence, a unified "
                "kernel image, the output of `systemd-measure calculate`, a measurement "
                "that was computed for an image (hex, base64 or JSON), or a signed manifest (*.xml). Repeat the option "
                "for several manifests, or for up to 16 machines or images."),
    BOOT_IMAGE_OPTIONS(struct request, boot),
    OPTION_TEXT(struct request, platform, "platform", "P",
                "Where the machines run, if the evidence does not show it: aws, azure, google, or own for a host whose "
                "launch measurement covers your kernel."),
    OPTION_LIST(struct request, allow, "allow", "CAVEAT", "Allow this weakness. Can be repeated."),
    OPTION_TEXT(struct request, format, "format", "F",
                "The format for an image or a computed measurement, or the one to take from a directory."),
    OPTION_TEXT(struct request, at, "at", "UNIX",
                "The time at which certificates must be valid, in seconds since 1970. Default: now."),
    OPTION_FLAG(struct request, options.trust_given, "trust-given",
                "Trust the roots and keys in the directory, as `evidence verify` does."),
};

const struct command command_policy_reference = {
    .operands = "--from FILE",
    COMMAND_OPTIONS(struct request, options),
    .description =
        "Prints a factor for a policy that admits the machines which run the same image. It leaves out "
        "registers that vary between machines or at run time. Where a cloud's TEE measures only firmware, "
        "it adds the VM's virtual TPM, and refuses if there is none. If the evidence has a weakness, a "
        "comment says what you would have to allow.\n"
        "\n"
        "For a unified kernel image, it computes PCRs 4, 11, 12 and 13, with and without Secure Boot. For a sample, "
        "PCR 11 without --needed-in lists the initramfs and the phase in which the sample was taken.",
    .example = "enfilade policy reference --format tpm2 --from image.efi > reference.yaml\n"
               "enfilade policy reference --from web-1 --from web-2 > reference.yaml",
    .run = run,
};
