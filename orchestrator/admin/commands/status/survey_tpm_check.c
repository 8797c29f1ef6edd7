/* survey_tpm_check: never advises switching the checks off, because compromised nodes can cause each finding. */
#include "orchestrator/admin/commands/status/survey_tpm_check.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "proto/tpm_check.h"

static const char *cure_for(uint64_t fault)
{
    switch (fault) {
    case TPM_FAULT_DISK:
        return "Its disk is full or failing: make room on the one that has tokend's files";
    case TPM_FAULT_NEEDS_RESET:
        return "The list is damaged, or contradicts the node's documents: run `enfilade node tpm-check reset` there as "
               "root";
    default:
        return "Correct the cause that tokend's log gives there";
    }
}

static void find_faults(struct survey *s, const struct survey_node *n, const struct msg_health *h)
{
    if (h->tpm_check == TPM_CHECK_OFF)
        findings_add(s, FINDING_TPM_CHECK_OFF, n,
                     "%s does not enforce tokend's own checks, which protect its shares if enfilade-node is taken "
                     "over. Run `enfilade node tpm-check on` there as root",
                     n->entry->name);
    else if (h->has_stale_tpm_list != TPM_FAULT_NONE)
        findings_add(s, FINDING_TPM_CHECK_LIST_STALE, n,
                     "the tokend of %s cannot update the list of whom the policies admit, so it refuses the workloads, "
                     "approvers and policies that were added since. %s",
                     n->entry->name, cure_for(h->has_stale_tpm_list));
}

void survey_tpm_check_find(struct survey *s)
{
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        if (n->health != NULL)
            find_faults(s, n, &n->health->health);
}
