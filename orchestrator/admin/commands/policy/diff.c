/* diff: `enfilade policy diff`, which reports whether a new version of a policy allows more. */
#include "orchestrator/admin/analysis/diff.h"
#include <inttypes.h>

static int report(const struct document *was, const struct document *now, const struct diagnostics *r, bool json)
{
    const char *verdict = "not weaker";
    if (r->count[TOPIC_WEAKER] > 0)
        verdict = "weaker";
    else if (r->count[TOPIC_UNKNOWN] > 0)
        verdict = "cannot tell";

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

struct arguments {
    struct policy_context context;
};

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct policy_context *s = &((struct arguments *)arguments)->context;
    struct diff d = {.was = NULL};
    int result = diff_files(&d, s, operands.at[0], operands.at[1], err);
    if (result == 0)
        result = report(d.was, d.now, &d.findings, s->json);
    policy_context_done(s);
    diff_done(&d);
    return result;
}

static const struct command_option options[] = {
    POLICY_CONTEXT_ROWS(struct arguments, context),
};

const struct command command_policy_diff = {
    .operands = "OLD NEW",
    .operands_min = 2,
    .operands_max = 2,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "If a stage admits more workloads than before, the command shows an example, which it has confirmed with the "
        "nodes' own code. Changes that it cannot prove harmless are listed under \"Cannot tell\". For the envelopes "
        "that it knows, it reports which need their owner's signature on NEW, and which must be put again.",
    .notes = POLICY_CONTEXT_HELP,
    .example = "enfilade policy diff shop policies/shop.yaml",
    .exit_codes = "0 nothing is weaker, 2 usage, 3 something is weaker or may be.",
    .run = run,
};
