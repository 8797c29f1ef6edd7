/* device_evidence: runs the attesters as a visit would, but without a node, and writes their output to files. */
#include "orchestrator/cli/device/device_evidence.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/prefix.h"
#include "common/base/rng.h"
#include "common/base/word_list.h"
#include "orchestrator/attest/attesters.h"
#include "orchestrator/attest/evidence_dir.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/client/boot_log.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/platform.h"
#include <ctype.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define PCR_COUNT 24
#define REPORT_MAX ((size_t)1 << 20)

/* ---- the order */

static bool take_pcr(const char **text, unsigned long *ret)
{
    char *end = NULL;
    if (!isdigit((unsigned char)**text))
        return false;
    *ret = strtoul(*text, &end, 10);
    *text = end;
    return *ret < PCR_COUNT;
}

static bool read_pcr_list(const char *text, uint32_t *mask)
{
    for (unsigned long first; take_pcr(&text, &first); text++) {
        unsigned long last = first;

        if (*text == '-') {
            text++;
            if (!take_pcr(&text, &last) || last < first)
                return false;
        }
        *mask |= (2u << last) - (1u << first);
        if (*text != ',')
            return *text == '\0';
    }
    return false;
}

static int read_pcrs(const char *text, struct registers *r, struct err *err)
{
    static const char *const banks[BANK_COUNT] = {"sha256:", "sha384:", "sha512:"};
    for (size_t i = 0; i < BANK_COUNT; i++)
        if (str_starts_with(text, banks[i]) && read_pcr_list(text + strlen(banks[i]), &r->bank[i]))
            return 0;
    return err_set(err, ERR_USAGE, "--pcrs %s: must be sha256, sha384 or sha512 with PCRs below %d, like sha256:0-7,14",
                   text, PCR_COUNT);
}

int device_evidence_order(const struct device_options *g, struct attest_order *order, struct err *err)
{
    *order = (struct attest_order){.bound = true, .as_pieces = true};
    struct registers registers = {.boot_age = g->boot_age};
    if (g->pcrs.count == 0) /* IMA extends PCR 10 all the time */
        TRY(read_pcrs("sha256:0-9,11-15", &registers, err));
    for (size_t i = 0; i < g->pcrs.count; i++)
        TRY(read_pcrs(g->pcrs.at[i], &registers, err));

    for (size_t i = 0; i < g->formats.count; i++)
        if (evidence_find(bytes_str(g->formats.at[i])) == NULL)
            return err_set(err, ERR_USAGE, "--format: there is no format '%s'", g->formats.at[i]);

    for (size_t i = 0; evidence_formats[i] != NULL && i < ATTEST_WANTS_MAX; i++) {
        const char *name = evidence_formats[i]->name;
        if (g->formats.count == 0 || word_list_has(g->formats.at, g->formats.count, name))
            order->wants[order->count++] = (struct attest_want){name, registers};
    }

    if (g->bind != NULL)
        return cli_value(text_hex(g->bind, "--bind", order->bind, ATTEST_BIND_LEN, err), err);
    struct rng rng = rng_system();
    int rc = rng.fill(rng.arg, order->bind, ATTEST_BIND_LEN);
    if (rc != 0)
        return err_set(err, rc, "cannot generate random bytes");
    return 0;
}

/* ---- the attesters */

static int add_configured(const char *path, struct attesters *all, struct err *err)
{
    CLEANUP_POINTER(config_free) struct client_config *c = NULL;
    TRY(config_load(path, &c, err));
    if (c->attester_count == 0)
        return err_set(err, ERR_CONFIG, "%s names no attester", path);

    for (size_t i = 0; i < c->attester_count; i++)
        TRY(attesters_add(all, (const char *const *)c->attesters[i], err));
    return 0;
}

static int add_named(const struct device_options *g, struct attesters *all, struct err *err)
{
    const char *settings[2 * CLI_LIST_MAX + 3] = {"kind", g->kind != NULL ? g->kind : "auto"};
    name_text keys[CLI_LIST_MAX];
    for (size_t i = 0; i < g->set.count; i++) {
        const char *text = g->set.at[i], *equals = strchr(text, '=');
        if (equals == NULL || strncmp(text, "kind=", 5) == 0)
            return err_set(err, ERR_USAGE, "--set %s: must be KEY=VALUE; --attester names the kind", text);
        WORDS_COPY_BYTES(keys[i], BYTES(text, (size_t)(equals - text)));
        settings[2 * i + 2] = keys[i];
        settings[2 * i + 3] = equals + 1;
    }
    return attesters_add(all, settings, err);
}

int device_evidence_attesters(const struct device_options *g, struct attesters *all, struct err *err)
{
    (void)setenv("TSS2_LOG", "all+NONE", 0); /* our errors include the TPM's message */
    if (g->config == NULL)
        return add_named(g, all, err);
    if (g->kind != NULL || g->set.count > 0)
        return err_set(err, ERR_USAGE, "give either --config, or --attester and --set");
    return add_configured(g->config, all, err);
}

static int check_formats(const struct device_options *g, const struct attest_result *r, struct err *err)
{
    static const char hint[] = "run it with --attester KIND to see why that attester fails";
    struct cli_list made = {.count = r->count};
    for (size_t i = 0; i < r->count; i++)
        made.at[i] = r->at[i].format;

    for (size_t i = 0; i < g->formats.count; i++)
        if (!word_list_has(made.at, made.count, g->formats.at[i]))
            return err_set(err, ERR_UNAVAILABLE, "no evidence of format %s was produced: %s", g->formats.at[i], hint);
    if (r->count == 0)
        return err_set(err, ERR_UNAVAILABLE, "no evidence was produced: %s", hint);
    return 0;
}

static int gather(const struct device_options *g, const struct attest_order *order, struct attest_result *out,
                  struct err *err)
{
    struct attesters *all = NULL;
    TRY(attesters_new(&all, err));

    int rc = device_evidence_attesters(g, all, err);
    if (rc == 0)
        rc = attesters_make(all, order, out, err);
    attesters_free(all);
    TRY(rc);

    return check_formats(g, out, err);
}

/* ---- what the kernel knows about the boot; this is never sent to nodes */

static bool read_sysfs(struct path path, size_t max, struct buf *ret)
{
    struct err why = {0};
    bool is_read = file_read(path.text, max, ret, &why) == 0;
    if (!is_read && path_is_file(path.text))
        (void)fprintf(stderr, "enfilade: left out: %s\n", why.text);
    return is_read && ret->len > 0;
}

bool device_evidence_log_path(const char *format, struct path *ret)
{
    bool is_tdx = str_equal(format, "tdx");
    const bool is_tpm = str_equal(format, "tpm2") || str_equal(format, "azure") || str_equal(format, "nitrotpm");
    *ret = path_in_sysfs(is_tdx ? "firmware/acpi/tables/data/CCEL" : "kernel/security/tpm0/binary_bios_measurements");
    return is_tdx || is_tpm;
}

static int add_event_log(const char *format, const char *folder, struct err *err)
{
    struct path path;
    CLEANUP(buf_done) struct buf log = {0};
    if (!device_evidence_log_path(format, &path) || !read_sysfs(path, EVENT_LOG_MAX, &log))
        return 0;
    return file_write(path_in(folder, BOOT_LOG_FILE).text, buf_view(&log), 0644, err);
}

static int add_platform(const char *format, const char *folder, struct err *err)
{
    if (!str_equal(format, "snp") && !str_equal(format, "tdx"))
        return 0;

    CLEANUP(buf_done) struct buf vendor = {0};
    if (!read_sysfs(path_in_sysfs("class/dmi/id/sys_vendor"), 4096, &vendor))
        return 0;
    return platform_record(buf_view(&vendor), folder, err);
}

/* ---- the output */

struct writing {
    const struct device_options *g;
    struct json json; /* without --json, its buffer holds the lines of text */
    const char *format;
    unsigned count; /* pieces of that format so far */
};

static int write_piece(struct writing *w, const struct msg_piece *piece, struct err *err)
{
    char folder[PATH_MAX], number[16] = "";
    if (++w->count > 1)
        (void)snprintf(number, sizeof(number), "-%u", w->count);
    if (snprintf(folder, sizeof(folder), "%s/%s%s", w->g->out, w->format, number) >= PATH_MAX)
        return err_set(err, ERR_USAGE, "--out: the path is too long");

    TRY(evidence_dir_write(piece, folder, err));
    TRY(add_event_log(w->format, folder, err));
    TRY(add_platform(w->format, folder, err));

    if (!w->g->json) {
        buf_printf(w->json.out, "%s\n", folder);
        return 0;
    }
    json_open(&w->json, NULL, '{');
    json_text(&w->json, "format", w->format);
    json_text(&w->json, "folder", folder);
    json_close(&w->json, '}');
    return 0;
}

static int write_pieces(struct writing *w, const struct attest_result *r, struct err *err)
{
    TRY(file_make_folder(w->g->out, 0755, err));

    for (size_t i = 0; i < r->count; i++) {
        if (w->format != r->at[i].format)
            w->count = 0;
        w->format = r->at[i].format;

        CLEANUP_POINTER(message_free) struct message *m = NULL;
        TRY(message_unpack(MESSAGE_PIECES, buf_view(&r->at[i].data), &m, err));
        for (size_t p = 0; p < m->pieces.pieces.count; p++)
            TRY(write_piece(w, &m->pieces.pieces.at[p], err));
    }
    return 0;
}

static int report(const struct device_options *g, struct bytes bind, const struct attest_result *r, struct buf *out,
                  struct err *err)
{
    struct writing w = {.g = g};
    json_start(&w.json, out);
    if (!g->json)
        return write_pieces(&w, r, err);

    json_open(&w.json, NULL, '{');
    json_hex(&w.json, "bind", bind);
    json_open(&w.json, "pieces", '[');
    int rc = write_pieces(&w, r, err);
    json_close(&w.json, ']');
    json_end(&w.json);
    return rc;
}

static int run(void *arguments, struct operands, struct err *err)
{
    const struct device_options *g = arguments;
    if (g->out == NULL)
        return err_set(err, ERR_USAGE, "device evidence: give --out DIR");

    struct attest_order order;
    TRY(device_evidence_order(g, &order, err));

    CLEANUP(buf_done) struct buf out = {.max = REPORT_MAX};
    CLEANUP(attest_result_done) struct attest_result result = {.count = 0};
    TRY(gather(g, &order, &result, err));
    TRY(report(g, BYTES_OF(order.bind), &result, &out, err));
    return cli_print(&out);
}

const struct cli_keys device_evidence_setting_keys = {.first_counts = true, .lists = {"command", "formats"}};

static const struct command_option options[] = {
    OPTION_TEXT(struct device_options, out, "out", "DIR", "The directory for the evidence. Required."),
    DEVICE_ATTESTER_ROWS,
    OPTION_LIST(struct device_options, formats, "format", "FORMAT",
                "Require evidence of this format. Can be repeated. The default is any format."),
    OPTION_LIST(struct device_options, pcrs, "pcrs", "BANK:LIST",
                "The PCRs that a TPM quotes. Can be repeated. The default is sha256:0-9,11-15."),
    OPTION_FLAG(struct device_options, boot_age, "boot-age", "Have a TPM also sign the time since boot."),
    OPTION_TEXT(struct device_options, bind, "bind", "HEX",
                "The 64 bytes that the evidence is bound to. The default is random bytes."),
    OPTION_JSON(struct device_options, json),
};

const struct command command_device_evidence = {
    COMMAND_OPTIONS(struct device_options, options),
    .description = "The first piece of each format goes into DIR/FORMAT, further pieces into DIR/FORMAT-2 and so on. "
                   "The command prints these directories, and with --json also the bound value. Pass them to `enfilade "
                   "evidence` or `enfilade policy reference`. The exit code is 4 if no evidence could be produced.\n\n"
                   "The command adds the firmware's event log and the name of the cloud from /sys, or from "
                   "$ENFILADE_SYSFS. Run it as root.",
    .example = "enfilade device evidence --out evidence --attester tpm2 --pcrs sha256:0-7",
    .run = run,
};
