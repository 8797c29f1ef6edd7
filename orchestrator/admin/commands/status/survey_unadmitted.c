/* survey_unadmitted: looks for one admitted workload for each secret, and tries the likely ones first. */
#include "orchestrator/admin/commands/status/survey_unadmitted.h"
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/factors/own_secrets.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/survey/survey_secrets.h"

struct search {
    const struct survey *survey;
    const struct survey_secret *secret;
    struct row_set *ids; /* of the inventory */
    struct device last;  /* the workload that was found last */
};

/* Returns 1 for an admitted workload, which ends devices_each. */
static int try_workload(void *search, const struct device *d)
{
    struct search *k = search;
    if (access_workloads_admission(&k->secret->policy->policy, &k->secret->envelope->envelope, d) == ACCESS_REFUSED ||
        revoked_check_device(k->survey->status, bytes_str(d->id), NULL) == ERR_REVOKED)
        return 0;

    k->last = *d;
    return 1;
}

static bool admits_own_caller(struct search *k)
{
    const struct own_secrets_terms *t = own_secrets_in(&k->secret->policy->policy.stages[0].factors);
    const char *name = k->secret->envelope->envelope.secret_name;
    struct device d;
    return t != NULL && name[0] != '\0' &&
           devices_in_index(k->survey->network.inventory, k->ids, own_secrets_caller(t, name).text, &d) &&
           try_workload(k, &d) != 0;
}

static bool admits_nobody(struct search *k)
{
    const struct envelope *e = &k->secret->envelope->envelope;
    if (survey_secrets_awaits_workload(k->survey, e))
        return true;
    if (access_workloads_admission(&k->secret->policy->policy, e, NULL) != ACCESS_REFUSED || admits_own_caller(k))
        return false;

    const struct device last = k->last;
    if (last.id[0] != '\0' && try_workload(k, &last) != 0)
        return false;
    return devices_each(k->survey->network.inventory, try_workload, k, NULL) == 0;
}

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

    findings_add(s, FINDING_SECRET_NO_WORKLOAD, NULL, "policy %s admits no workload to %s; %s", secret->policy->name,
                 names.text, survey_secrets_advise_workload(s, &secret->envelope->envelope).text);
    s->unadmitted_count += count;
}

void survey_unadmitted_find(struct survey *s)
{
    CLEANUP(row_set_done) struct row_set ids = {.column = DEVICE_ID};
    if (s->network.inventory == NULL || devices_index(s->network.inventory, NULL, &ids, NULL) != 0)
        return;

    struct search k = {.survey = s, .ids = &ids};
    bool *is_unadmitted = alloc_in(&s->memory, s->secret_count + 1, sizeof(*is_unadmitted));
    for (size_t i = 0; i < s->secret_count; i++) {
        k.secret = &s->secrets[i];
        const struct survey_secret *first = k.secret->first_alike;
        if (k.secret->margin < 0) /* a closed secret has a finding already */
            continue;

        const bool is_known = first != k.secret && first->margin >= 0;
        is_unadmitted[i] = is_known ? is_unadmitted[first - s->secrets] : admits_nobody(&k);
    }

    for (size_t i = 0; i < s->secret_count; i++)
        if (is_unadmitted[i])
            note_policy(s, i, is_unadmitted);
}
