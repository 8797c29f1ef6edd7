/* survey_halts: compares the status's halts with the secrets. A removed policy stays halted, so a policy's halt counts
 * only while something is stored under it. */
#include "orchestrator/admin/commands/status/survey_halts.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "orchestrator/admin/versions/versions.h"
#include <inttypes.h>
#include <jansson.h>

/* ---- halts that close current secrets */

/* The documents do not say whether the administrators have removed a halted policy on purpose. */
static struct description advice_if_removed(const struct survey *s, const struct survey_secret *secret)
{
    struct description text = {""};
    const struct envelope *e = secret != NULL ? &secret->envelope->envelope : NULL;
    if (e == NULL || e->secret_name[0] == '\0')
        return text;

    description_add(&text, "", ". That also undoes a removal of the policy. If it was removed on purpose,");
    if (root_owner_has_key(root_owner_of(&shelf_root(s->remote->shelf)->root, e->secret_name), e->owner))
        description_add(&text, " ",
                        "the owners put its secrets under another policy, or remove each as in `enfilade secret rm %s`",
                        secret->name);
    else
        description_add(&text, " ", "%s", policy_approvers_withdrawal(e->policy_name).text);
    return text;
}

static void warn(struct survey *s, const char *halt, const struct survey_secret *closed)
{
    findings_add(
        s, FINDING_NETWORK_HALT, NULL,
        "once the reason for the halt has ended, the administrators lift it with `enfilade plan --lift-halt %s "
        "--sign`%s",
        halt, advice_if_removed(s, closed).text);
}

/* Adds the policy of each secret that has not expired to the keys of `used`. */
static void warn_of_policies(struct survey *s, json_t *used)
{
    for (size_t i = 0; i < s->secret_count; i++) {
        const struct survey_secret *secret = &s->secrets[i];
        const char *policy = secret->envelope->envelope.policy_name;
        if (secret->has_expired || json_object_get(used, policy) != NULL)
            continue;

        (void)json_object_set_new(used, policy, json_true());
        if (status_lists_policy_halt(s->status, policy) ||
            revoked_check_policy(s->status, bytes_str(policy)) == ERR_REVOKED)
            warn(s, printed_text("policy/%s", policy).text, secret);
    }
}

/* ---- halts that close only other versions, such as that of a prefix's old policy */

struct others {
    struct survey *survey;
    json_t *reported; /* {POLICY: true} */
};

static int note_policy(void *others, struct document *sample, struct err *)
{
    const struct others *k = others;
    const struct envelope *e = &sample->envelope;
    if (!status_lists_policy_halt(k->survey->status, e->policy_name) ||
        json_object_get(k->reported, e->policy_name) != NULL)
        return 0;

    (void)json_object_set_new(k->reported, e->policy_name, json_true());
    findings_add_with(k->survey, (struct finding){.name = FINDING_SECRET_OLDER_HALTED, .policy = e->policy_name},
                      "policy %s is halted, and has older, expired or removed versions, such as version %" PRIu64
                      " of %s. If those must open again, the administrators run `enfilade plan --lift-halt policy/%s "
                      "--sign`",
                      e->policy_name, sample->version, e->secret_name[0] != '\0' ? e->secret_name : sample->name,
                      e->policy_name);
    return 0;
}

static void note_other_policies(struct survey *s, json_t *used)
{
    const struct status *status = &s->status->status;
    const char **policies = alloc_in(&s->memory, status->halt_count + 1, sizeof(*policies));
    size_t count = 0;
    for (size_t i = 0; i < status->halt_count; i++)
        if (status->halts[i].policy[0] != '\0' && json_object_get(used, status->halts[i].policy) == NULL)
            policies[count++] = status->halts[i].policy;
    if (count == 0)
        return;

    struct others k = {s, used};
    const struct versions_query q = {s->remote, .policies = policies, .policy_count = count, .is_best_effort = true,
                                     .arg = &k};
    (void)!versions_each_layout(&q, note_policy, &(struct err){});
}

void survey_halts_find(struct survey *s)
{
    if (s->status == NULL)
        return;

    for (size_t i = 0; i < s->status->status.halt_count; i++) {
        const struct halt *h = &s->status->status.halts[i];
        char name[NAME_MAX_LEN + 8];
        change_halt_name(h, name);
        if (h->network || survey_nodes_find(s, h->node) != NULL)
            warn(s, name, NULL);
    }

    json_auto_t *used = json_object();
    warn_of_policies(s, used);
    if (s->secrets_error.code == 0)
        note_other_policies(s, used);
}
