/* survey_tpm_check: never advises switching the check off, because compromised nodes can cause each finding. */
#include "orchestrator/admin/commands/status/survey_tpm_check.h"
#include "common/admission/tpm_policy.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "proto/tpm_check.h"

static bool has_checked_policy(const struct survey *s)
{
    for (size_t i = 0; s->status != NULL && i < s->status->status.document_count; i++) {
        const struct document *policy = shelf_policy_of_entry(s->remote->shelf, &s->status->status.documents[i]);
        if (policy != NULL && tpm_policy_is_checked(&policy->policy, s->network.inventory, s->status))
            return true;
    }
    return false;
}

static void find_mode(struct survey *s, const struct survey_node *n, const struct msg_health *h)
{
    const bool enforces = h->tpm_check == TPM_CHECK_ENFORCES;
    if (!enforces && h->tpm_check != TPM_CHECK_COUNTS)
        return;

    if (h->has_stale_tpm_list != 0)
        findings_add_with(s,
                          (struct finding){.name = FINDING_TPM_CHECK_LIST_STALE,
                                           .state = enforces ? SURVEY_DEGRADED : SURVEY_OK,
                                           .node = n},
                          "%s cannot update the list for its TPM check%s, and its tokend's log says why. Run `enfilade "
                          "node tpm-check reset` there as root",
                          n->entry->name, enforces ? ", so it may refuse workloads" : "");
    else if (!enforces && has_checked_policy(s))
        findings_add(s, FINDING_TPM_CHECK_OFF, n,
                     "%s does not enforce the TPM check, which protects its shares if enfilade-node is taken over. Run "
                     "`enfilade node tpm-check on` there as root",
                     n->entry->name);
}

static void find_disagreement(struct survey *s, const struct survey_node *n, const struct msg_health *h)
{
    if (h->disagreements > 0 && tpm_check_is_recent(h->disagreed_ms, s->now_ms))
        findings_add(s, FINDING_TPM_CHECK_DISAGREEMENT, n,
                     "%s has allowed a request in the last day that failed the TPM check of its tokend. Run `enfilade "
                     "node tpm-check` there as root, which says what to do",
                     n->entry->name);
}

void survey_tpm_check_find(struct survey *s)
{
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        if (n->health == NULL)
            continue;
        find_mode(s, n, &n->health->health);
        find_disagreement(s, n, &n->health->health);
    }
}
