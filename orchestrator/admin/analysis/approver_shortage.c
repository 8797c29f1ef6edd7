/* approver_shortage: asks for each reader twice, once with its approvals taken as given and once as they can be had. */
#include "orchestrator/admin/analysis/approver_shortage.h"
#include "common/factors/approvals.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/base/printed.h"

struct search {
    struct admission_question question;
    bool admits_somebody, has_unenrolled;
    struct approver_shortage found;
};

/* Returns the last approvals of the policy for which the requester has too few people, or NULL. */
static const struct approvals_terms *find_lack(const struct search *s, const struct requester *who, unsigned *ret_able)
{
    const struct policy *p = s->question.policy;
    for (size_t i = p->stage_count; i-- > 0;) {
        const struct approvals_terms *t = approvals_in(&p->stages[i].factors);
        const unsigned able = t != NULL ? admission_count_approvers(&s->question, t, who) : 0;
        if (t != NULL && able < t->count) {
            *ret_able = able;
            return t;
        }
    }
    return NULL;
}

static void check_requester(void *search, const struct requester *who, enum admitted)
{
    struct search *s = search;
    if (who->kind == REQUESTER_ENROLLED && who->device == NULL)
        return;
    if (admission_of(&s->question, who, NULL) != ADMITTED_NO) {
        s->admits_somebody = true;
        return;
    }

    if (who->device != NULL || !s->has_unenrolled)
        access_names_add(&s->found.requesters, who->device != NULL ? who->device->id : "callers that are not enrolled");
    s->has_unenrolled |= who->device == NULL;

    unsigned able = 0;
    const struct approvals_terms *t = find_lack(s, who, &able);
    if (t != NULL && able >= s->found.able) {
        s->found.able = able;
        s->found.needed = t->count;
    }
}

/* Nobody has fewer approvers than a stranger, so this usually saves the search. */
static bool may_lack_approvers(const struct search *s)
{
    return find_lack(s, &(struct requester){}, &(unsigned){0}) != NULL;
}

struct approver_shortage approver_shortage_find(const struct approver_question *q)
{
    struct search s = {.question = {&q->policy->policy, q->envelope, .status = q->status, .revoking = q->revoking,
                                    .revoking_count = q->revoking_count}};
    if (q->inventory == NULL || !may_lack_approvers(&s))
        return s.found;

    struct admission_question approved = s.question;
    approved.assumes_conditions = true;
    const bool is_complete = readers_each_workload(&approved, q->inventory, check_requester, &s);
    readers_each_other(&approved, check_requester, &s);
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
