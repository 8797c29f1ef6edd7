/* diff: `enfilade policy diff`, which reports whether a new version of a policy allows more. */
#include "orchestrator/admin/analysis/diff.h"
#include "orchestrator/admin/analysis/diff_inside.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/base/time_zones.h"
#include "orchestrator/admin/commands/policy/verbs.h"
#include <inttypes.h>

static const char help[] =
    "enfilade policy diff OLD NEW: check whether a new version of a policy is weaker than the old one\n"
    "\n"
    "If a stage admits more workloads than before, the command shows an example, which it has confirmed with the\n"
    "nodes' own code. Changes that it cannot prove harmless are listed under \"Cannot tell\". For the envelopes that\n"
    "it knows, it reports which need their owner's signature on NEW, and which must be sealed again.\n"
    "\n" POLICY_CONTEXT_HELP "  --json             Print JSON.\n"
    "\n"
    "Exit codes: 0 nothing is weaker, 3 something is weaker or may be.\n";

/* Parses the old policy as if it had been renewed, with time zone tables for the new policy's lifetime. */
static int as_renewed(const struct document *was, const char *path, const struct document *now, struct document **ret,
                      struct err *err)
{
    struct span when = time_zones_span(now);
    struct buf text;
    buf_init(&text, DOCUMENT_MAX);
    buf_put(&text, was->text);
    int rc = buf_ok(&text) ? time_zones_write(&text, path, &when, err) : err_set(err, ERR_NOMEM, "out of memory");
    if (rc == 0)
        rc = document_parse(buf_view(&text), path, ret, err);
    buf_done(&text);
    return rc;
}

int diff_each(const struct document *was, const struct document *now, diff_visit visit, void *arg, struct err *err)
{
    struct document *renewed = NULL;
    struct diagnostics r = {.first = NULL};
    struct bytes line;
    struct buf text;
    TRY(as_renewed(was, was->name, now, &renewed, err));
    diff_rules(renewed, now, &r);
    buf_init(&text, DIAGNOSTICS_OUTPUT_MAX);
    diagnostics_write(&r, &text);
    int rc = buf_ok(&text) ? 0 : err_set(err, ERR_NOMEM, "out of memory");
    /* Headings are not indented. diff_rules warns only of what is weaker or may be, and a warning starts with "  ! ".
     */
    for (struct cursor c = {buf_view(&text)}; rc == 0 && cursor_line(&c, &line) == 0;)
        if (line.len > 4 && line.p[0] == ' ')
            visit(arg, line.p[2] == '!', BYTES(line.p + 4, line.len - 4));
    buf_done(&text);
    diagnostics_done(&r);
    document_unref(renewed);
    return rc;
}

static int report(const struct document *was, const struct document *now, const struct diagnostics *r, bool json)
{
    const char *verdict = r->count[TOPIC_WEAKER] > 0    ? "weaker"
                          : r->count[TOPIC_UNKNOWN] > 0 ? "cannot tell"
                                                        : "not weaker";
    struct diagnostics_output o;
    diagnostics_output_begin(&o, json);
    if (json) {
        json_text(o.json, "policy", now->name);
        json_number(o.json, "old", was->version);
        json_number(o.json, "new", now->version);
        json_text(o.json, "verdict", verdict);
        diagnostics_write_json(r, o.json);
    } else {
        buf_printf(&o.out, "policy %s, version %" PRIu64 " to %" PRIu64 ": %s\n", now->name, was->version, now->version,
                   verdict);
        diagnostics_write(r, &o.out);
    }
    int code = diagnostics_output_print(&o);
    return code == EXIT_DONE && r->count[TOPIC_WEAKER] + r->count[TOPIC_UNKNOWN] > 0 ? EXIT_DENIED : code;
}

static int compare(struct policy_context *s, const char *old_path, const char *new_path, bool json)
{
    struct document *was = NULL, *now = NULL, *renewed = NULL;
    struct diagnostics r = {.first = NULL};
    struct buf file = {.p = NULL};
    struct err err = {.code = 0};
    bool is_read = policy_context_read_policy(s, old_path, NULL, &was, &err) == 0 &&
                   policy_context_read_policy(s, new_path, &file, &now, &err) == 0 &&
                   policy_context_load(s, now, &err) == 0 && as_renewed(was, old_path, now, &renewed, &err) == 0;
    if (is_read) {
        if (time_zones_check(was, old_path, &err) != 0)
            diagnostics_warn(&r, TOPIC_UNKNOWN, "zones", "", "%s", err.text);
        if (precheck_document(now, new_path, &err) != 0)
            diagnostics_warn(&r, TOPIC_SIGNING, "unsound", "", "%s", err.text);
        diff_rules(renewed, now, &r);
        diff_envelopes(s, was, buf_view(&file), &r);
    }
    int code = is_read ? report(was, now, &r, json) : cli_fail(&err, json);
    diagnostics_done(&r);
    buf_done(&file);
    document_unref(renewed);
    document_unref(now);
    document_unref(was);
    return code;
}

int policy_diff(int argc, char **argv)
{
    struct policy_context s = {.config = NULL};
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {POLICY_CONTEXT_OPTIONS(&s), {"json", .flag = &s.json}};
    int code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count != 2)
        return cli_usage("policy diff: name the old policy and the new one");
    code = compare(&s, words.at[0], words.at[1], s.json);
    policy_context_done(&s);
    return code;
}
