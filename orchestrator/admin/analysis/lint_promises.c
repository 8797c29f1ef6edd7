/* lint_promises: notes where a policy or its network does not meet the condition of a promise in security.md.
 *
 * tests/PROMISES.md names these codes. They are notes and not warnings, because the recommended setup gets them, and
 * because --strict must keep its exit code. */
#include "common/admission/guest.h"
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/factors/approvals.h"
#include "common/walk/committee.h"
#include "orchestrator/admin/analysis/lint_inside.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/cli/description.h"
#include <inttypes.h>

/* ---- the policy */

static void report_approvals(const struct approvals_terms *t, struct diagnostics *r)
{
    struct description names = {""};
    for (size_t i = 0; i < t->set->count; i++)
        if (t->set->people[i].device_count == 0)
            description_add(&names, ", ", "%s", t->set->people[i].key.name);

    if (names.text[0] != '\0')
        diagnostics_note(r, TOPIC_PROMISES, "own-approval", t->of,
                         "these people can approve their own requests, because they have no `devices`: %s", names.text);
    if (r->stage->need == 1)
        diagnostics_note(r, TOPIC_PROMISES, "approval-node", t->of,
                         "it needs only one node, so whoever controls that node can skip the approvals");
}

static void report_stages(const struct policy *p, struct diagnostics *r)
{
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        struct err why = {0};
        r->template = t;
        r->stage = NULL;
        if (members_check_key_stage(t, &why) != 0)
            diagnostics_note(r, TOPIC_PROMISES, "no-token-key", "", "%s", why.text);

        for (r->stage = t->stages; r->stage < t->stages + t->stage_count; r->stage++)
            if (approvals_in(&r->stage->factors) != NULL)
                report_approvals(approvals_in(&r->stage->factors), r);
    }
    r->template = NULL;
    r->stage = NULL;
}

static void report_removal(const struct policy *p, struct diagnostics *r)
{
    const bool is_in_days = p->recovery_window_ms % DAY_MS == 0;
    const uint64_t count = p->recovery_window_ms / (is_in_days ? DAY_MS : 1000);
    diagnostics_note(r, TOPIC_PROMISES, "removal", "",
                     "any one of a secret's owners can remove it, and the nodes delete it unless an owner restores it "
                     "within %" PRIu64 " %s%s",
                     count, is_in_days ? "day" : "second", description_plural(count));
}

/* ---- the nodes */

static void report_software_hsms(const struct roster *all, struct diagnostics *r)
{
    struct description names = {""};
    for (const struct roster_node *n = all->nodes; n < all->nodes + all->count; n++)
        if ((n->roles & NODE_HSM) != 0 && str_equal(n->vendor, "softhsm"))
            description_add(&names, ", ", "%s", n->name);

    if (names.text[0] != '\0')
        diagnostics_note(r, TOPIC_PROMISES, "softhsm", "",
                         "these nodes use SoftHSM, so a copy of a node's disk decrypts its shares: %s", names.text);
}

/* Counts the mirrors among the first `end` nodes that this operator runs, or those of all operators if it is NULL. */
static size_t count_mirrors(const struct roster *all, size_t end, const char *operator_)
{
    size_t count = 0;
    for (const struct roster_node *n = all->nodes; n < all->nodes + end; n++)
        count += (n->roles & NODE_MIRROR) != 0 && (operator_ == NULL || str_equal(n->operator_, operator_));
    return count;
}

static void report_mirrors(const struct policy *p, const struct roster *all, struct diagnostics *r)
{
    const size_t total = count_mirrors(all, all->count, NULL);
    if (total < 2)
        return;

    const size_t mirrors = min_size(total - 1, COMMITTEE_MAX); /* a node does not mirror itself */
    size_t quorum = 0;
    for (size_t i = 0; i < p->stage_count; i++)
        if (p->stages[i].audit != AUDIT_LOCAL)
            quorum = (size_t)max_u64(quorum, committee_quorum_for(p->stages[i].audit, mirrors));
    if (quorum > 0)
        diagnostics_note(r, TOPIC_PROMISES, "mirrors", "",
                         "a release needs %zu of the node's %zu mirrors, so %zu of them can block it although every "
                         "stage has enough honest members",
                         quorum, mirrors, mirrors - quorum + 1);

    /* In a larger network each log has its own committee, in which one operator's seats are limited. */
    if (mirrors < total - 1)
        return;
    for (size_t i = 0; i < all->count; i++) {
        const char *name = all->nodes[i].operator_;
        const size_t own = count_mirrors(all, all->count, name);
        const bool is_first = (all->nodes[i].roles & NODE_MIRROR) != 0 && count_mirrors(all, i, name) == 0;
        if (is_first && own - 1 > committee_liars_tolerated(AUDIT_CONFIRMED, mirrors))
            diagnostics_note(r, TOPIC_PROMISES, "two-histories", name,
                             "operator %s runs %zu of the %zu mirrors, and could get two histories of a log confirmed",
                             name, own, total);
    }
}

void lint_promises(const struct policy_context *s, struct diagnostics *r)
{
    const struct policy *p = &s->policy->policy;
    report_stages(p, r);
    report_removal(p, r);
    if (guest_check_policy(&s->policy->policy, NULL) == 0)
        diagnostics_note(r, TOPIC_PROMISES, "guest-limits", "",
                         "a revoked workload can return as a guest, and a guest without a state directory remembers "
                         "nothing newer than the root in its image");

    if (s->roster != NULL) {
        report_software_hsms(s->roster, r);
        report_mirrors(p, s->roster, r);
    }

    diagnostics_note(r, TOPIC_PROMISES, "status-key", "",
                     "whoever is root on a signer's host has a status key, and can stop all releases alone");
    diagnostics_note(r, TOPIC_PROMISES, "false-proof", "",
                     "the signers of the roster could make a false audit proof with nodes that they have made up, "
                     "unless its verifier pins the roster");
}
