/* lint: `enfilade policy lint`, which explains what a policy allows and warns about weaknesses. */
#include "orchestrator/admin/analysis/lint.h"
#include "common/base/cleanup.h"
#include "orchestrator/cli/description.h"
#include <inttypes.h>

static void write_text(const struct policy_context *s, const struct diagnostics *r, struct buf *out)
{
    if (s->has_assumed_version)
        buf_printf(out, "policy %s, draft", s->policy->name);
    else
        buf_printf(out, "policy %s, version %" PRIu64, s->policy->name, s->policy->version);
    buf_printf(out, ": %zu warning%s", r->warning_count, description_plural(r->warning_count));

    if (s->roster == NULL)
        buf_str(out, "; no nodes are known: give --config or --spec for more checks\n");
    else if (s->envelope_count == 0)
        buf_str(out, "; based on the members that the roster offers\n");
    else
        buf_printf(out, "; based on the members of %zu envelope%s\n", s->envelope_count,
                   description_plural(s->envelope_count));
    diagnostics_write(r, out);
}

static void write_json(const struct policy_context *s, const struct diagnostics *r, struct json *j)
{
    json_text(j, "policy", s->policy->name);
    json_number(j, "version", s->policy->version);
    json_flag(j, "signable", r->count[TOPIC_SIGNING] == 0);
    json_number(j, "warnings", r->warning_count);
    json_number(j, "nodes", s->roster != NULL ? s->roster->count : 0);
    json_number(j, "envelopes", s->envelope_count);
    diagnostics_write_json(r, j);
}

static int report(const struct policy_context *s, const char *path, bool is_strict, bool json)
{
    struct diagnostics r = {.first = NULL};
    struct diagnostics_output o;
    lint_policy(s, path, &r);

    diagnostics_output_begin(&o, json);
    if (json)
        write_json(s, &r, o.json);
    else
        write_text(s, &r, &o.out);
    int code = diagnostics_output_print(&o);
    diagnostics_done(&r);

    if (code == EXIT_DONE && r.count[TOPIC_SIGNING] > 0)
        return EXIT_USAGE;
    return code == EXIT_DONE && is_strict && r.warning_count > 0 ? EXIT_DENIED : code;
}

struct arguments {
    struct policy_context context;
    bool is_strict;
};

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct arguments *a = arguments;
    CLEANUP_POINTER(document_unref) struct document *policy = NULL;
    TRY(policy_context_read_policy(&a->context, operands.at[0], NULL, &policy, err));
    a->context.wants_history = true;
    int result = policy_context_load(&a->context, policy, err);
    if (result == 0)
        result = report(&a->context, operands.at[0], a->is_strict, a->context.json);
    policy_context_done(&a->context);
    return result;
}

static const struct command_option options[] = {
    OPTION_FLAG(struct arguments, is_strict, "strict", "Exit with code 3 if there is a warning."),
    POLICY_CONTEXT_ROWS(struct arguments, context),
};

const struct command command_policy_lint = {
    .operands = "POLICY",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = "Reports the easiest way to pass the policy, who could open a secret alone, the single points of "
                   "failure, the effect of losing one node, and the limits of the security promises. "
                   "If envelopes of the policy are known, the command analyses their members. Otherwise it analyses "
                   "the members that a new secret could get. Warnings are marked with an exclamation mark.",
    .notes = POLICY_CONTEXT_HELP,
    .example = "enfilade policy lint shop.yaml --strict",
    .exit_codes = "0 done, 2 usage, or signing would refuse the policy, 3 there is a warning and --strict was given.",
    .run = run,
};
