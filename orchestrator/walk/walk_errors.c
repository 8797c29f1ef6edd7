/* walk_errors: writes the error messages of a failed walk. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/factors/leaves.h"
#include "common/factors/own_secrets.h"
#include "common/factors/requester.h"
#include "orchestrator/walk/walk_inside.h"
#include <stdio.h>
#include <string.h>

#define LONG_WHY 40 /* a longer reason is not repeated for the next member */

static int describe_stage(struct walk *w, int code, bool is_at_deadline)
{
    char list[ERR_TEXT_MAX - 128] = "", late[64] = "", own[64] = "";
    const char *before = "";
    size_t used = 0, got = w->grant_count[w->stage - 1];
    if (is_at_deadline)
        snprintf(late, sizeof(late), " within %llu s", (unsigned long long)(w->in.deadline_ms / 1000));

    const uint64_t quoted_s = (w->quoted_ms + plan_quoting_ms(&w->plan, uv_now(w->in.loop))) / 1000;
    if (is_at_deadline && quoted_s > 0)
        snprintf(own, sizeof(own), ", of which this workload's attester took %llu s", (unsigned long long)quoted_s);

    for (unsigned i = 0; i < w->plan.count && used < sizeof(list) - 1; i++) {
        const struct attempt *a = &w->attempts[i];
        const char *unasked =
            w->plan.members[i].state == PLAN_LEFT_OUT ? "skipped because of an earlier walk" : "not asked";
        const char *why = a->why[0] != '\0' ? a->why : unasked;
        if (a->client != NULL && !a->lacked_quorum)
            why = is_at_deadline ? client_awaits(a->client) : "not waited for";
        if (w->plan.members[i].state == PLAN_GOT)
            continue;

        int n = snprintf(list + used, sizeof(list) - used, "%s%s: %s", used > 0 ? "; " : "", member_of(a)->node,
                         strlen(why) > LONG_WHY && str_equal(why, before) ? "the same" : why);
        before = why;
        used += n > 0 ? (size_t)n : 0;
    }

    const bool is_attester_slow = is_at_deadline && quoted_s * 2000 > w->in.deadline_ms;
    return err_set(&w->err, code, "stage %s: %zu of %u members gave their share%s%s%s: %s", stage_of(w)->name, got,
                   w->plan.need, late, own, is_attester_slow ? ", so raise deadline_s" : "", list);
}

int walk_errors_stage(struct walk *w, int code)
{
    return describe_stage(w, code, false);
}

int walk_errors_deadline(struct walk *w)
{
    if (w->no_evidence.code != 0 && plan_code(&w->plan, 0) == 0)
        return err_set(&w->err, w->no_evidence.code, "%s", w->no_evidence.text);
    return describe_stage(w, plan_code(&w->plan, ERR_DEADLINE), true);
}

/* A node sends only the code. This uses the policy and the certificate, which the workload has anyway. */
void walk_errors_explain_device(const struct walk *w, struct err *why)
{
    const struct certificate_summary *device = depot_device(w->in.depot);
    const char *policy = w->in.policy->name;
    if (depot_is_guest(w->in.depot))
        (void)err_set(why, ERR_DEVICE,
                      "refused: policy %s admits only enrolled workloads, and client.yaml names no device; run "
                      "`enfilade enroll`",
                      policy);
    else if (device != NULL && device->name[0] != '\0' && !requester_may_meet(&rules_of(w)->factors, device->name))
        (void)err_set(why, ERR_DEVICE,
                      "refused: policy %s does not name the workload %s; ask its owner to add it with `enfilade add "
                      "--workloads %s --for policy/%s`",
                      policy, device->name, device->name, policy);
    else
        (void)err_set(why, ERR_DEVICE, "refused: %s, or policy %s does not admit its certificate",
                      err_advice_text(ERR_DEVICE), policy);
}

void walk_errors_explain_policy(const struct walk *w, struct err *why)
{
    const struct explanation places = own_secrets_places(&rules_of(w)->factors, "ITS-NAME/");
    if (places.expected[0] != '\0')
        (void)err_set(why, ERR_POLICY, "refused: %s. Under policy %s, a caller opens what is below %s",
                      err_advice_text(ERR_POLICY), w->in.policy->name, places.expected);
}

void walk_errors_add_suspects(const struct walk *w, const struct route_set *suspects, enum route_matter matter,
                              struct err *why)
{
    const struct chain *c = &w->in.chain->chain;
    size_t used = strlen(why->text);
    CLEANUP(buf_done) struct buf names = {.max = ERR_TEXT_MAX};

    for (unsigned stage = 0; stage + 1 < w->stage; stage++)
        for (unsigned i = 0; i < c->stages[stage].count; i++)
            if (route_has(suspects, stage, i))
                buf_printf(&names, "%s%s", names.len > 0 ? " or " : "", c->stages[stage].members[i].node);

    snprintf(why->text + used, sizeof(why->text) - used, " (suspects: itself, or %s from %.*s)",
             matter == ROUTE_TAGS ? "a wrong chain tag" : "a wrongly dated link", PRINTF_BYTES(names));
}
