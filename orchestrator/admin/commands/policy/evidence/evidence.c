/* evidence: `enfilade evidence show`, which prints the claims of evidence without verifying it. */
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/policy/evidence/show_log.h"
#include "orchestrator/admin/commands/policy/evidence/verify.h"
#include "orchestrator/evidence/evidence_file.h"
#include <jansson.h>
#include <string.h>

static void show_value(const char *name, json_t *value, int depth, struct buf *out)
{
    bool is_list = json_array_size(value) > 0 && !json_is_number(json_array_get(value, 0));
    size_t start = out->len;
    buf_printf(out, "%*s", 2 * depth, "");
    buf_printable(out, bytes_str(name));

    if (!json_is_object(value) && !is_list) {
        char *text = json_dumps(value, JSON_ENCODE_ANY);
        buf_printf(out, "%*s ", out->len - start < 24 ? (int)(24 - (out->len - start)) : 0, "");
        buf_printable(out, bytes_str(json_is_string(value) ? json_string_value(value) : text));
        free(text);
    }
    buf_str(out, "\n");

    for (void *at = json_object_iter(value); at != NULL; at = json_object_iter_next(value, at))
        show_value(json_object_iter_key(at), json_object_iter_value(at), depth + 1, out);
    if (is_list)
        for (size_t i = 0; i < json_array_size(value); i++)
            show_value("-", json_array_get(value, i), depth + 1, out);
}

static int show_text(const struct evidence_format *f, const struct claims *c, const json_t *log)
{
    char title[128];
    struct buf out = {.max = 32 * PIECE_PART_MAX};
    (void)snprintf(title, sizeof(title), "%s (format %s), not verified", f->title, f->name);
    show_value(title, c->fields, 0, &out);
    for (size_t i = 0; i < c->caveat_count; i++)
        buf_printf(&out, "caveat %s: %s\n", c->caveats[i]->name, c->caveats[i]->words);
    show_log_text(log, &out);
    return cli_print(&out);
}

struct arguments {
    struct show_log_paths logs;
    bool json;
};

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct arguments *a = arguments;
    CLEANUP(evidence_file_close) struct evidence_file x = {.format = NULL};
    struct verification q = evidence_file_inquiry(&x, cli_now_s_ms(), err);
    json_auto_t *log = NULL;

    int result = evidence_file_open(&x, operands.at[0], NULL, err);
    if (result == 0 && evidence_verify(x.format, &q) == ERR_NOMEM)
        result = ERR_NOMEM;
    if (result == 0)
        result = show_log_read(&x, &q.claims, a->logs, &log, err);
    if (result == 0 && a->json)
        result = verify_print(json_pack("{sO*}", "event_log", log), x.format, &q.claims) ? EXIT_DONE : EXIT_INTERNAL;
    else if (result == 0)
        result = show_text(x.format, &q.claims, log);

    claims_done(&q.claims);
    return result;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, logs.log, "event-log", "LOG",
                "The firmware's binary log. Default: eventlog.bin in the directory, if it exists."),
    OPTION_TEXT(struct arguments, logs.before, "compare", "OTHER",
                "List only the components that differ from this earlier log or directory of evidence."),
    OPTION_JSON(struct arguments, json),
};

const struct command command_evidence_show = {
    .operands = "FILE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "Detects the format of a report, quote or token, and prints its claims. FILE may also be a directory with all "
        "parts of the evidence. The claims are not verified. Use `evidence verify` for that.\n"
        "\n"
        "For a TPM or TDX, it also replays the event log and lists the components in each register.",
    .example = "enfilade evidence show today/tpm2 --compare yesterday/tpm2",
    .run = run,
};
