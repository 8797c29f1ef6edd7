/* walk_end: the rule for a walk's outcome, and the order of a request's endings. */
#include "orchestrator/admin/ledger/walk_end.h"
#include "common/base/macros.h"
#include <limits.h>

/* In doubt a walk counts as granted, because a report that wrongly says that nobody opened a secret does more harm. */
struct walk_end walk_end_of(struct walk_facts facts)
{
    if (facts.has_passed_stages)
        return (struct walk_end){OUTCOME_GRANTED, true};
    if (!facts.has_enough_grants && !facts.may_lack_grants)
        return (struct walk_end){facts.is_denied ? OUTCOME_REFUSED : OUTCOME_UNFINISHED, true};
    if (facts.denial_may_stand)
        return (struct walk_end){OUTCOME_REFUSED, false};
    return (struct walk_end){OUTCOME_GRANTED, facts.has_enough_grants};
}

const char *walk_end_outcome_name(enum outcome outcome)
{
    static const char *const names[OUTCOME_COUNT] = {"granted", "refused", "unfinished"};
    return names[outcome];
}

unsigned walk_end_fewest_grants(const struct policy *policy, size_t skipped_stage_count)
{
    unsigned fewest = UINT_MAX;
    for (const struct policy_template *t = policy->templates; t < policy->templates + policy->template_count; t++) {
        unsigned need = 0;
        for (size_t i = 0; i + skipped_stage_count < t->stage_count; i++)
            need += t->stages[i].need;
        fewest = need < fewest ? need : fewest;
    }
    return fewest;
}

/* The members that a walk did not need see only that its workload has left, so that has the least weight. */
const enum request_ending walk_end_requests[] = {REQUEST_GRANTED, REQUEST_REFUSED,   REQUEST_FAILED, REQUEST_OBSOLETE,
                                                 REQUEST_EXPIRED, REQUEST_CANCELLED, REQUEST_PENDING};

unsigned walk_end_weight(uint64_t ending, bool has_restarted)
{
    if (ending == REQUEST_EXPIRED && has_restarted)
        return 1;

    for (unsigned i = 0; walk_end_requests[i] != REQUEST_PENDING; i++)
        if (walk_end_requests[i] == ending)
            return WALK_END_REQUEST_COUNT - i;
    return 0;
}

const char *walk_end_request_name(uint64_t ending)
{
    static const char *const names[] = {"unknown", "granted", "refused", "expired", "cancelled", "obsolete", "failed"};
    return names[ending < COUNT_OF(names) ? ending : REQUEST_PENDING];
}
