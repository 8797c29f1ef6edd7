/* approver_shortage: evaluates the policy for each workload, once with its approvals and once as they can be had. */
#include "orchestrator/admin/analysis/approver_shortage.h"
#include "common/crypto/note_keys.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/base/printed.h"

struct search {
    const struct approver_question *question;
    const char *requester; /* "" if it is not enrolled */
    unsigned able, needed; /* of the last factor that had too few */
    bool admits_somebody;
    struct approver_shortage found;
};

static bool is_revoked(const struct approver_question *q, const struct note_key *key)
{
    return status_revokes(q->status, REVOKED_APPROVER, BYTES_OF(key->public)) ||
           note_keys_find(q->revoking, q->revoking_count, key->public) != NULL;
}

static bool lacks_approvers(void *search, const struct approvals_terms *t)
{
    struct search *s = search;
    unsigned able = 0;
    for (const struct approver *who = t->set->people; who < t->set->people + t->set->count; who++)
        able += !is_revoked(s->question, &who->key) && !approver_is_requester(t->set, who, s->requester);
    if (able >= t->count)
        return false;

    s->able = able;
    s->needed = t->count;
    return true;
}

/* `d` is NULL for the callers that are not enrolled. */
static int check_requester(void *search, const struct device *d)
{
    struct search *s = search;
    const struct approver_question *q = s->question;
    if (access_workloads_admission(&q->policy->policy, q->envelope, d) == ACCESS_REFUSED ||
        (d != NULL && revoked_check_device(q->status, bytes_str(d->id), NULL) == ERR_REVOKED))
        return 0;

    s->requester = d != NULL ? d->id : "";
    if (access_workloads_can_be_approved(&q->policy->policy, q->envelope, d, lacks_approvers, s)) {
        s->admits_somebody = true;
        return 0;
    }

    access_names_add(&s->found.requesters, d != NULL ? d->id : "callers that are not enrolled");
    if (s->able >= s->found.able) {
        s->found.able = s->able;
        s->found.needed = s->needed;
    }
    return 0;
}

/* Without a revocation, only a workload that is linked to somebody can have too few. This usually saves the search. */
static bool may_lack_approvers(struct search *s, const struct approvals_terms *t)
{
    for (const struct approver *who = t->set->people; who < t->set->people + t->set->count; who++) {
        if (is_revoked(s->question, &who->key))
            return true;

        for (size_t i = 0; i < who->device_count; i++) {
            s->requester = who->devices[i];
            if (lacks_approvers(s, t))
                return true;
        }
    }
    return false;
}

struct approver_shortage approver_shortage_find(const struct approver_question *q)
{
    const struct policy *p = &q->policy->policy;
    struct search s = {.question = q};
    bool is_possible = false;
    for (size_t i = 0; i < p->stage_count; i++)
        if (approvals_in(&p->stages[i].factors) != NULL)
            is_possible |= may_lack_approvers(&s, approvals_in(&p->stages[i].factors));
    if (!is_possible || q->inventory == NULL)
        return s.found;

    const bool is_complete = devices_each(q->inventory, check_requester, &s, NULL) == 0;
    (void)check_requester(&s, NULL);
    s.found.is_total = is_complete && !s.admits_somebody && s.found.requesters.count > 0;
    return s.found;
}

struct description approver_shortage_describe(const struct document *root, const struct document *policy,
                                              const struct approver_shortage *s)
{
    struct description text =
        printed_text("policy %s needs %u approval%s, but only %u of its approvers can approve for %s", policy->name,
                     s->needed, description_plural(s->needed), s->able, access_names_describe(&s->requesters).text);
    if (policy_approvers_is_orphaned(&root->root, policy))
        description_add(&text, ". ", "Its owner has left, so nobody can add one");
    else
        description_add(&text, ". ", "The administrators and an owner run `enfilade add --approvers policy/%s=NAME`",
                        policy->name);
    return text;
}
