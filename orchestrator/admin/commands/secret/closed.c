/* closed: lets the survey examine one envelope. */
#include "orchestrator/admin/commands/secret/closed.h"
#include "orchestrator/admin/survey/survey_secrets.h"

void closed_check(struct survey *s, struct document *envelope, struct closed *ret)
{
    struct survey_secret secret = {.envelope = envelope};
    survey_secrets_examine(s, &secret);

    *ret = (struct closed){.now.margin = secret.margin};
    WORDS_COPY(ret->now.why, secret.why);

    /* A policy that awaits its first workload is no outage for `network status`, but the owner should know of it. */
    const struct envelope *e = &envelope->envelope;
    if (secret.margin < 0)
        WORDS_COPY(ret->why, secret.why);
    else if (survey_secrets_awaits_workload(s, e))
        (void)snprintf(ret->why, sizeof(ret->why), "policy %s admits no enrolled workload; %.300s", e->policy_name,
                       survey_secrets_advise_workload(s, e).text);
}

void closed_release_survey(struct survey *s)
{
    survey_nodes_done(s);
    arena_done(&s->memory);
}
