/* tpm_policy: says what tokend's TPM check can demand for a policy. */
#ifndef ENFILADE_ADMISSION_TPM_POLICY_H
#define ENFILADE_ADMISSION_TPM_POLICY_H

#include "common/documents/document.h"

/* Returns true if no stage of any template can be passed without the quote of an enrolled TPM. Nobody can use a
 * name that the inventory lacks or the status revokes. Where those are NULL or lack a part, every name counts. */
bool tpm_policy_is_checked(const struct policy *p, const struct document *inventory, const struct document *status);
/* Returns false if the enrolled workload with this name can never pass all stages of one template. */
bool tpm_policy_may_admit(const struct policy *p, const char *workload);

#endif
