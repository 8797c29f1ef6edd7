/* lint: `enfilade policy lint`, which explains what a policy allows and warns about weaknesses. */
#include "orchestrator/admin/analysis/build_findings.h"
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/admin/analysis/recovery_findings.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/commands/policy/verbs.h"
#include "orchestrator/cli/description.h"
#include <inttypes.h>

static const char help[] =
    "enfilade policy lint POLICY: explain what a policy allows before you sign it\n"
    "\n"
    "Reports the easiest way to pass the policy, who could open a secret alone, the single points of failure, and\n"
    "the effect of losing one node. POLICY is an unsigned text, a signed note or a draft. If envelopes of the policy\n"
    "are known, the command analyses their members. Otherwise it analyses what could be sealed to the roster.\n"
    "Warnings are marked with an exclamation mark.\n"
    "\n" POLICY_CONTEXT_HELP "  --strict           Exit with code 3 if there is a warning.\n"
    "  --json             Print JSON.\n"
    "\n"
    "Exit code 2: signing would refuse the policy.\n";

static void write_text(const struct policy_context *s, const struct diagnostics *r, struct buf *out)
{
    buf_printf(out, "policy %s, version %" PRIu64 ": %zu warning%s", s->policy->name, s->policy->version,
               r->warning_count, description_plural(r->warning_count));
    if (s->roster == NULL)
        buf_str(out, "; no nodes are known: give --config or --spec for more checks\n");
    else if (s->envelope_count == 0)
        buf_str(out, "; based on what could be sealed to the roster\n");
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
    struct err why = {.code = 0};
    struct diagnostics_output o;
    bool is_sound = precheck_document(s->policy, path, &why) == 0;
    if (!is_sound)
        diagnostics_warn(&r, TOPIC_SIGNING, "unsound", "", "%s", why.text);
    if (precheck_names(s->policy, path, s->roster, s->root != NULL ? &s->root->root : NULL, &why) != 0)
        diagnostics_warn(&r, TOPIC_SIGNING, "dangling", "", "%s", why.text);
    if (is_sound) {
        lint_factors(s, &r);
        build_findings_lint(&s->policy->policy, s->status, &r);
        lint_nodes(s, &r);
        recovery_findings_lint(&s->policy->policy, &r);
        recovery_findings_envelopes(s, &r);
        lint_repair(s, &r);
    }
    lint_quantum(s, &r);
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

int policy_lint(int argc, char **argv)
{
    struct policy_context s = {.config = NULL};
    struct cli_list words = {.count = 0};
    struct document *policy = NULL;
    struct err err = {.code = 0};
    bool is_strict = false;
    const struct cli_option options[] = {
        POLICY_CONTEXT_OPTIONS(&s), {"strict", .flag = &is_strict}, {"json", .flag = &s.json}};
    int code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count != 1)
        return cli_usage("policy lint: name one policy");
    bool is_read = policy_context_read_policy(&s, words.at[0], NULL, &policy, &err) == 0 &&
                   policy_context_load(&s, policy, &err) == 0;
    code = is_read ? report(&s, words.at[0], is_strict, s.json) : cli_fail(&err, s.json);
    policy_context_done(&s);
    document_unref(policy);
    return code;
}
