/* cases_run: takes each simulated workload through the stages of the templates that it may use. */
#include "orchestrator/admin/analysis/cases_run.h"
#include "common/admission/appraise.h"
#include "common/admission/guest.h"
#include "common/factors/leaves.h"
#include "common/factors/quota.h"
#include "orchestrator/admin/analysis/cases.h"
#include "orchestrator/cli/description.h"
#include <string.h>

struct verdict {
    int code;
    /* The template that released the secret, or else the first that was tried. */
    const struct policy_template *template;
    const struct policy_stage *stage; /* that refused */
    struct description why;
};

static void evaluate_stage(struct cases_run *run, const struct policy_stage *stage, struct hypothetical *workload,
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

static struct verdict evaluate_template(struct cases_run *run, const struct policy_template *t,
                                        struct hypothetical *workload)
{
    struct verdict v = {.template = t};
    struct err why = {.code = 0};
    if (!workload->has_ca && guest_check_policy(&run->policy->policy, &why) != 0) {
        v.code = why.code;
        v.stage = t->stages;
        description_add(&v.why, "", "%s", why.text);
    }

    for (size_t i = 0; i < t->stage_count; i++) /* the first refusal counts */
        evaluate_stage(run, &t->stages[i], workload, &v);
    return v;
}

static struct verdict evaluate(struct cases_run *run, struct test_case *c)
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
    struct cases_run *run = arg;
    struct verdict v = evaluate(run, c);
    bool has_reason = c->reason == 0 || c->reason == v.code;
    bool has_stage = c->stage == NULL || (v.stage != NULL && str_equal(c->stage, v.stage->name));
    bool has_passed = c->is_released == (v.code == 0) && has_reason && has_stage;

    run->count++;
    run->failed_count += !has_passed;
    if (run->json != NULL)
        write_json(run->json, c, &v, has_passed);
    else if (!has_passed || !run->omits_passed)
        write_text(run->text, c, &v, has_passed);
}

int cases_run_file(struct cases_run *run, const char *path, struct err *err)
{
    return cases_each(path, run->policy, on_case, run, err);
}

void cases_run_find_untested(const struct cases_run *run, struct diagnostics *r)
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
