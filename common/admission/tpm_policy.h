/* tpm_policy: says what tokend's TPM check can demand for a policy. */
#ifndef ENFILADE_ADMISSION_TPM_POLICY_H
#define ENFILADE_ADMISSION_TPM_POLICY_H

#include "common/documents/document.h"

/* Returns true if no stage of any template can be passed without the quote of an enrolled TPM. */
bool tpm_policy_is_checked(const struct policy *p);
/* Returns false if the enrolled workload with this name can never pass all stages of one template. */
bool tpm_policy_may_admit(const struct policy *p, const char *workload);

#endif
