/* evidence: `enfilade evidence` and its subverb `show`. */
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/policy/evidence/show_log.h"
#include "orchestrator/admin/commands/policy/evidence/verify.h"
#include "orchestrator/evidence/evidence_file.h"
#include <jansson.h>
#include <string.h>

static const char help[] = "enfilade evidence show | verify\n"
                           "\n"
                           "  show     Print the claims in a piece of evidence of any supported format.\n"
                           "  verify   Check that a piece of evidence is genuine and acceptable.\n";

static const char show_help[] =
    "enfilade evidence show [--event-log LOG] [--compare OTHER] [--json] FILE\n"
    "\n"
    "Detects the format of a report, quote or token, and prints its claims. FILE may also be a directory with all\n"
    "parts of the evidence. The claims are not verified. Use `evidence verify` for that.\n"
    "\n"
    "For a TPM or TDX, it also replays the event log and lists the components in each register.\n"
    "\n"
    "  --event-log LOG   The firmware's binary log. Default: eventlog.bin in the directory, if it exists.\n"
    "  --compare OTHER   List only the components that differ from this earlier log or directory of evidence.\n"
    "  --json            Print the format, caveats, claims and events as JSON.\n";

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
    for (size_t i = 0; is_list && i < json_array_size(value); i++)
        show_value("-", json_array_get(value, i), depth + 1, out);
}

static int show_text(const struct evidence_format *f, const struct claims *c, const json_t *log)
{
    char title[128];
    struct buf out;
    buf_init(&out, 32 * PIECE_PART_MAX);
    (void)snprintf(title, sizeof(title), "%s (format %s), not verified", f->title, f->name);
    show_value(title, c->fields, 0, &out);
    for (size_t i = 0; i < c->caveat_count; i++)
        buf_printf(&out, "caveat %s: %s\n", c->caveats[i]->name, c->caveats[i]->words);
    show_log_text(log, &out);
    return cli_print(&out);
}

static int show(int argc, char **argv)
{
    bool json = false;
    struct cli_list words = {.count = 0};
    struct show_log_paths logs = {NULL, NULL};
    const struct cli_option options[] = {
        {"json", .flag = &json}, {"event-log", .value = &logs.log}, {"compare", .value = &logs.before}};
    int code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), show_help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count != 1)
        return cli_usage("evidence show needs one file");
    struct err err = {.code = 0};
    struct evidence_file x = {.format = NULL};
    struct verification q = evidence_file_inquiry(&x, cli_now_s_ms(), &err);
    json_t *log = NULL;
    if (evidence_file_open(&x, words.at[0], NULL, &err) != 0 || evidence_verify(x.format, &q) == ERR_NOMEM ||
        show_log_read(&x, &q.claims, logs, &log, &err) != 0)
        code = cli_fail(&err, json);
    else if (json)
        code = verify_print(json_pack("{sO*}", "event_log", log), x.format, &q.claims) ? EXIT_DONE : EXIT_INTERNAL;
    else
        code = show_text(x.format, &q.claims, log);
    json_decref(log);
    claims_done(&q.claims);
    evidence_file_close(&x);
    return code;
}

int verb_evidence(int argc, char **argv)
{
    static const struct cli_sub subs[] = {{"show", show}, {"verify", verify_verb}};
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}
