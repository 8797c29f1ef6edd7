/* test: `enfilade policy test`, which evaluates example workloads with the nodes' own code. */
#include "common/admission/appraise.h"
#include "common/admission/guest.h"
#include "common/factors/leaves.h"
#include "common/factors/quota.h"
#include "orchestrator/admin/analysis/policy_context.h"
#include "orchestrator/admin/commands/policy/cases.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/diagnostics.h"
#include <string.h>

struct run {
    const struct document *policy;
    struct buf out;
    struct json *json; /* NULL: text */
    size_t count, failed_count;
    uint64_t seen_failing[STAGES_ALL_MAX]; /* for each stage, a bit for each leaf factor that some case failed */
};

struct verdict {
    int code;
    /* The template that released the secret, or else the first that was tried. */
    const struct policy_template *template;
    const struct policy_stage *stage; /* that refused */
    struct description why;
};

static void evaluate_stage(struct run *run, const struct policy_stage *stage, struct hypothetical *workload,
                           struct verdict *v)
{
    struct appraise_facts facts = hypothetical_facts(workload, &stage->factors);
    struct appraise_verdict found;
    int code = appraise(&stage->factors, &facts, &found) == 0 ? found.code : ERR_POLICY;
    for (size_t i = 0; i < found.count; i++) {
        const struct appraise_leaf *leaf = &found.leaf[i];
        run->seen_failing[stage - run->policy->policy.stages] |= (uint64_t)!leaf->met << i;
        if (!leaf->met && code != 0 && v->code == 0)
            description_add(&v->why, "; ", "%s: wanted %s, got %s", leaf->name, leaf->expected, leaf->actual);
    }
    if (v->code == 0 && code != 0) {
        v->code = code;
        v->stage = stage;
    }
}

static struct verdict evaluate_template(struct run *run, const struct policy_template *t, struct hypothetical *workload)
{
    struct verdict v = {.template = t};
    struct err why = {.code = 0};
    if (!workload->has_ca && guest_check_policy(run->policy, &why) != 0) {
        v.code = why.code;
        v.stage = t->stages;
        description_add(&v.why, "", "%s", why.text);
    }
    for (size_t i = 0; i < t->stage_count; i++) /* the first refusal counts */
        evaluate_stage(run, &t->stages[i], workload, &v);
    return v;
}

static struct verdict evaluate(struct run *run, struct test_case *c)
{
    const struct policy *p = &run->policy->policy;
    struct verdict first = {.code = ERR_POLICY, .template = p->templates};
    for (size_t i = 0; i < p->template_count && first.code != 0; i++) {
        if ((c->templates >> i & 1) == 0)
            continue;
        struct verdict v = evaluate_template(run, &p->templates[i], &c->workload);
        if (v.code == 0 || first.stage == NULL)
            first = v;
    }
    return first;
}

static void write_text(struct buf *out, const struct test_case *c, const struct verdict *v, bool has_passed)
{
    buf_printf(out, "%s %s: %s", has_passed ? "ok  " : "FAIL", c->name, v->code == 0 ? "released" : "refused");
    if (v->template->name[0] != '\0')
        buf_printf(out, " under %s", v->template->name);
    if (v->stage != NULL)
        buf_printf(out, " at %s (%s)", v->stage->name, err_name(v->code));
    if (!has_passed)
        buf_printf(out, "\n     expected: %s%s%s%s%s", c->is_released ? "released" : "refused",
                   c->stage != NULL ? " at " : "", c->stage != NULL ? c->stage : "", c->reason != 0 ? " for " : "",
                   c->reason != 0 ? err_name(c->reason) : "");
    if (!has_passed && v->code != 0)
        buf_printf(out, "\n     %s", v->why.text);
    buf_str(out, "\n");
}

static void write_json(struct json *j, const struct test_case *c, const struct verdict *v, bool has_passed)
{
    json_open(j, NULL, '{');
    json_text(j, "name", c->name);
    json_flag(j, "passed", has_passed);
    json_text(j, "verdict", v->code == 0 ? "released" : "refused");
    json_text(j, "template", v->template->name);
    json_text(j, "stage", v->stage != NULL ? v->stage->name : "");
    json_text(j, "reason", v->code != 0 ? err_name(v->code) : "");
    json_text(j, "text", v->why.text);
    json_close(j, '}');
}

static void on_case(void *arg, struct test_case *c)
{
    struct run *run = arg;
    struct verdict v = evaluate(run, c);
    bool has_passed = c->is_released == (v.code == 0) && (c->reason == 0 || c->reason == v.code) &&
                      (c->stage == NULL || (v.stage != NULL && strcmp(c->stage, v.stage->name) == 0));
    run->count++;
    run->failed_count += !has_passed;
    if (run->json != NULL)
        write_json(run->json, c, &v, has_passed);
    else
        write_text(&run->out, c, &v, has_passed);
}

/* Finds the factors that could be removed from the policy without making any case fail. */
static void find_untested(const struct run *run, struct diagnostics *r)
{
    const struct policy *p = &run->policy->policy;
    for (r->template = p->templates; r->template <p->templates + p->template_count; r->template ++) {
        for (r->stage = r->template->stages; r->stage < r->template->stages + r->template->stage_count; r->stage++) {
            const struct factor *leaves[FACTOR_LEAVES_MAX];
            size_t count = factors_leaves(&r->stage->factors, leaves);
            struct description words = {""};
            for (size_t i = 0; i < count; i++)
                if ((run->seen_failing[r->stage - p->stages] >> i & 1) == 0 && quota_of(leaves[i]) == NULL)
                    description_add_factor(&words, "; ", leaves[i]);
            if (words.text[0] != '\0')
                diagnostics_note(r, TOPIC_UNTESTED, "untested", "", "%s", words.text);
        }
    }
}

static void finish(struct run *run)
{
    struct diagnostics r = {.first = NULL};
    find_untested(run, &r);
    if (run->json != NULL) {
        json_close(run->json, ']');
        json_number(run->json, "failed", run->failed_count);
        diagnostics_write_json(&r, run->json);
        json_close(run->json, '}');
    } else {
        diagnostics_write(&r, &run->out);
        buf_printf(&run->out, "\n%zu case%s, %zu failed", run->count, description_plural(run->count),
                   run->failed_count);
    }
    buf_str(&run->out, "\n");
    diagnostics_done(&r);
}

static int run_files(const struct document *policy, struct operands files, bool json, struct err *err)
{
    struct json j;
    struct run run = {.policy = policy, .json = json ? &j : NULL};
    int rc = 0;
    buf_init(&run.out, DIAGNOSTICS_OUTPUT_MAX);
    if (json) {
        json_start(&j, &run.out);
        json_open(&j, NULL, '{');
        json_open(&j, "cases", '[');
    }
    for (size_t i = 0; rc == 0 && i < files.count; i++)
        rc = cases_each(files.at[i], policy, on_case, &run, err);
    finish(&run);
    if (rc != 0) {
        buf_done(&run.out);
        return rc;
    }
    int code = cli_print(&run.out);
    return code == EXIT_DONE && run.failed_count > 0 ? EXIT_DENIED : code;
}

struct arguments {
    struct policy_context context;
};

static int run_test(void *arguments, struct operands operands, struct err *err)
{
    struct policy_context *s = &((struct arguments *)arguments)->context;
    struct document *policy = NULL;
    TRY(policy_context_read_policy(s, operands.at[0], NULL, &policy, err));
    int result = run_files(policy, (struct operands){operands.at + 1, operands.count - 1}, s->json, err);
    document_unref(policy);
    return result;
}

static const struct command_option options[] = {
    POLICY_CONTEXT_SET_ROW(struct arguments, context),
    OPTION_JSON(struct arguments, context.json),
};

const struct command command_policy_test = {
    .operands = "POLICY CASES...",
    .operands_min = 2,
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "POLICY is an unsigned text, a signed note or a draft. Each case describes a workload's device, address, time, "
        "evidence and approvers, and the expected verdict. policies.md in the manual describes the format. The command "
        "assumes that signatures are valid and quotas are not used up. It also lists the factors that no case fails.",
    .example = "enfilade policy test shop.yaml shop-cases.yaml",
    .exit_codes = "0 all cases passed, 2 usage, 3 a case did not get the expected verdict.",
    .run = run_test,
};
