/* survey_unadmitted: groups those secrets by their policies. */
#include "orchestrator/admin/commands/status/survey_unadmitted.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/survey/survey_secrets.h"

/* Clears the flags of all secrets that have the same policy as the first one. */
static void note_policy(struct survey *s, size_t first, bool *is_unadmitted)
{
    const struct survey_secret *secret = &s->secrets[first];
    size_t count = 0;
    for (size_t i = first; i < s->secret_count; i++)
        if (is_unadmitted[i] && s->secrets[i].policy == secret->policy) {
            is_unadmitted[i] = false;
            count++;
        }

    struct description names = printed_text("%s", secret->name);
    if (count > 1)
        description_add(&names, " and ", "%zu more secret%s", count - 1, description_plural(count - 1));

    findings_add(s, FINDING_SECRET_NO_WORKLOAD, NULL, "%s admits no workload to %s; %s",
                 policy_label_on(s->remote->shelf, secret->policy->name).text, names.text,
                 survey_secrets_advise_workload(s, &secret->envelope->envelope).text);
    s->unadmitted_count += count;
}

void survey_unadmitted_find(struct survey *s)
{
    /* A closed secret has a finding already. */
    bool *is_unadmitted = alloc_in(&s->memory, s->secret_count + 1, sizeof(*is_unadmitted));
    for (size_t i = 0; i < s->secret_count; i++)
        is_unadmitted[i] = s->secrets[i].is_unadmitted && s->secrets[i].margin >= 0;

    for (size_t i = 0; i < s->secret_count; i++)
        if (is_unadmitted[i])
            note_policy(s, i, is_unadmitted);
}
