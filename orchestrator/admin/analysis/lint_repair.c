/* lint_repair: explains what `repair: allowed` permits, and warns where it cannot work. */
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/cli/description.h"
#include <inttypes.h>
#include <string.h>

static void explain(const struct policy_repair *repair, struct diagnostics *r)
{
    struct description who = {""};
    for (size_t i = 0; i < repair->operator_count; i++)
        description_add(&who, " or ", "%s", repair->operators[i]);
    diagnostics_note(
        r, TOPIC_LOST, "repair", "",
        "repair is allowed: the operators of `need` members of a stage can together give a share to a node "
        "of %s. It applies only to owners who have signed this version",
        repair->operator_count > 0 ? who.text : "any operator");

    if (repair->wait_ms > 0)
        diagnostics_note(r, TOPIC_LOST, "repair-wait", "",
                         "a repair waits %" PRIu64 " s after the operators' consent, so that owners can run `enfilade "
                         "policy object`",
                         repair->wait_ms / 1000);
}

static void check_operators(const struct policy_repair *repair, const struct roster *roster, struct diagnostics *r)
{
    if (roster == NULL)
        return;

    for (size_t i = 0; i < repair->operator_count; i++) {
        size_t k = 0;
        while (k < roster->count && !str_equal(roster->nodes[k].operator_, repair->operators[i]))
            k++;
        if (k == roster->count)
            diagnostics_note(r, TOPIC_LOST, "repair-operator", repair->operators[i],
                             "repair_operators lists %s, which has no node in the roster", repair->operators[i]);
    }
}

static void check_stage(const struct policy_repair *repair, const struct policy_stage *stage, struct diagnostics *r)
{
    bool has_operator = repair->operator_count == 0;
    for (size_t i = 0; i < repair->operator_count; i++)
        has_operator |= precheck_filter_allows((struct trait_filter){stage->operators, stage->operator_count},
                                               repair->operators[i]);

    if (!has_operator)
        diagnostics_warn(r, TOPIC_LOST, "repair-impossible", "",
                         "no node can be a successor, because the stage allows none of the repair_operators");
    if (stage->shares == SHARES_IN_TOKEN && stage->need > 1)
        diagnostics_warn(r, TOPIC_LOST, "repair-in-token", "",
                         "a dead member's share cannot be rebuilt under `shares: in_token`, so replace members while "
                         "they still work");
}

void lint_repair(const struct policy_context *s, struct diagnostics *r)
{
    const struct policy *p = &s->policy->policy;
    if (!p->repair.is_allowed)
        return;

    r->template = NULL;
    r->stage = NULL;
    explain(&p->repair, r);
    check_operators(&p->repair, s->roster, r);

    for (size_t t = 0; t < p->template_count; t++) {
        r->template = &p->templates[t];
        for (size_t i = 0; i < r->template->stage_count; i++) {
            r->stage = &r->template->stages[i];
            check_stage(&p->repair, r->stage, r);
        }
    }

    r->template = NULL;
    r->stage = NULL;
}
