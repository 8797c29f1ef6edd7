/* survey_unchecked: tries every workload under each policy that tokend's TPM check does not cover. */
#include "orchestrator/admin/commands/status/survey_unchecked.h"
#include "common/admission/tpm_policy.h"
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_entries.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/commands/status/findings.h"

/* So many workloads of one policy get their own finding, so that a pattern leaves room for other findings. */
#define NAMED_MAX 64u

struct search {
    struct survey *survey;
    const struct prefix_policies *in_force;
    const struct document *policy;
    size_t count;
};

/* People believe that an enrolled TPM is checked. An entry beside one with a TPM factor is a deliberate exception. */
static int try_workload(void *search, const struct device *d)
{
    struct search *k = search;
    if (!access_workloads_passes_with_less(&k->policy->policy, d, 0) ||
        revoked_check_device(k->survey->status, bytes_str(d->id), NULL) == ERR_REVOKED || k->count++ >= NAMED_MAX)
        return 0;

    struct pcr_entries checks;
    pcr_entries_of(k->policy, d->id, &checks);
    const bool has_tpm = !bytes_is_zero(BYTES_OF(d->ak_hash));
    const bool ignores_tpm = has_tpm && checks.count == 0 && access_workloads_is_listed(&k->policy->policy, d->id);
    const struct finding f = {.name = FINDING_WORKLOAD_WITHOUT_EVIDENCE,
                              .state = ignores_tpm ? SURVEY_WARNING : SURVEY_OK,
                              .subject = d->id,
                              .cause = k->policy->name};
    findings_add_with(k->survey, f,
                      "%s passes %s without evidence, so a copy of its key file does too. %s there, and give "
                      "its line to `enfilade add --workloads %s --for %s`",
                      d->id, policy_label(k->in_force, k->policy->name).text,
                      has_tpm ? "To have its TPM checked, run `enfilade enroll INVITATION`"
                              : "If it has a TPM, run `enfilade enroll INVITATION --tcti device:/dev/tpmrm0`",
                      d->id, prefix_policies_target(k->in_force, k->policy).text);
    return 0;
}

static void find_in_policy(struct survey *s, const struct prefix_policies *in_force, const struct document *policy)
{
    if (!precheck_asks_evidence(policy, NULL) ||
        tpm_policy_is_checked(&policy->policy, s->network.inventory, s->status))
        return;

    struct search k = {s, in_force, policy, 0};
    (void)!devices_each(s->network.inventory, try_workload, &k, NULL);
    if (k.count > NAMED_MAX)
        findings_add(s, FINDING_WORKLOAD_WITHOUT_EVIDENCE, NULL, "%zu more workloads pass %s without evidence",
                     k.count - NAMED_MAX, policy_label(in_force, policy->name).text);
}

void survey_unchecked_find(struct survey *s)
{
    if (s->status == NULL || s->network.inventory == NULL)
        return;

    CLEANUP(prefix_policies_done) struct prefix_policies in_force;
    prefix_policies_open(&in_force, s->remote->shelf);
    for (size_t i = 0; i < in_force.count; i++)
        find_in_policy(s, &in_force, in_force.at[i].document);
}
