/* test: `enfilade policy test`, which evaluates example workloads with the nodes' own code. */
#include "common/base/cleanup.h"
#include "orchestrator/admin/analysis/cases_run.h"
#include "orchestrator/admin/analysis/policy_context.h"
#include "orchestrator/cli/description.h"

static void finish(struct cases_run *run)
{
    CLEANUP(diagnostics_done) struct diagnostics r = {.first = NULL};
    cases_run_find_untested(run, &r);
    if (run->json != NULL) {
        json_close(run->json, ']');
        json_number(run->json, "failed", run->failed_count);
        diagnostics_write_json(&r, run->json);
        json_close(run->json, '}');
    } else {
        diagnostics_write(&r, run->text);
        buf_printf(run->text, "\n%zu case%s, %zu failed", run->count, description_plural(run->count),
                   run->failed_count);
    }
    buf_str(run->text, "\n");
}

static int run_files(const struct document *policy, struct operands files, bool json, struct err *err)
{
    struct json j;
    struct buf out;
    struct cases_run run = {.policy = policy, .text = &out, .json = json ? &j : NULL};
    int rc = 0;
    buf_init(&out, DIAGNOSTICS_OUTPUT_MAX);
    if (json) {
        json_start(&j, &out);
        json_open(&j, NULL, '{');
        json_open(&j, "cases", '[');
    }
    for (size_t i = 0; rc == 0 && i < files.count; i++)
        rc = cases_run_file(&run, files.at[i], err);
    finish(&run);
    if (rc != 0) {
        buf_done(&out);
        return rc;
    }
    int code = cli_print(&out);
    return code == EXIT_DONE && run.failed_count > 0 ? EXIT_DENIED : code;
}

struct arguments {
    struct policy_context context;
};

static int run_test(void *arguments, struct operands operands, struct err *err)
{
    struct policy_context *s = &((struct arguments *)arguments)->context;
    CLEANUP_POINTER(document_unref) struct document *policy = NULL;
    TRY(policy_context_read_policy(s, operands.at[0], NULL, &policy, err));
    return run_files(policy, (struct operands){operands.at + 1, operands.count - 1}, s->json, err);
}

static const struct command_option options[] = {
    OPTION_CONFIG(struct arguments, context.config),
    POLICY_CONTEXT_SET_ROW(struct arguments, context),
    OPTION_JSON(struct arguments, context.json),
};

const struct command command_policy_test = {
    .operands = "POLICY CASES...",
    .operands_min = 2,
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "Each case describes a workload's name, address, time, "
        "evidence and approvers, and the expected verdict. reference/policy.md in the manual describes the format. The "
        "command "
        "assumes that signatures are valid and quotas are not used up. It also lists the factors that no case fails. "
        "`enfilade plan` runs the cases that lie beside a policy.",
    .notes = POLICY_CONTEXT_HELP,
    .example = "enfilade policy test policies/shop.yaml policies/shop-cases.yaml",
    .exit_codes = "0 all cases passed, 2 usage, 3 a case did not get the expected verdict.",
    .run = run_test,
};
