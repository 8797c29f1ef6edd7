/* tpm_policy: says what tokend's checks can demand for a policy. */
#ifndef ENFILADE_ADMISSION_TPM_POLICY_H
#define ENFILADE_ADMISSION_TPM_POLICY_H

#include "common/documents/document.h"

/* Returns true if no stage of any template can be passed without the quote of an enrolled TPM. Nobody can use a
 * name that the inventory lacks or the status revokes. Where those are NULL or lack a part, every name counts. */
bool tpm_policy_is_checked(const struct policy *p, const struct document *inventory, const struct document *status);
bool tpm_policy_lists_key(const struct device *d, const struct document *status); /* it has a TPM, and is not revoked */
/* Returns false if the enrolled workload with this name can never pass all stages of one template. */
bool tpm_policy_may_admit(const struct policy *p, const char *workload);

/* Returns true if the last stage of each template cannot be passed without approvals, and takes no standing ones. */
bool tpm_policy_needs_approvals(const struct policy *p);
/* Returns the terms of the approvals in the template's last stage, or NULL. */
const struct approvals_terms *tpm_policy_approvals(const struct policy_template *t);

#endif
