/* access_subjects: describes the requesters that readers_each_other visits, such as the service accounts of Kubernetes.
 */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_SUBJECTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_SUBJECTS_H

#include "orchestrator/admin/analysis/access_workloads.h"

/* Returns a token's subject, "the fleet of key FINGERPRINT", or "" for any other requester. */
struct description access_subjects_name(const struct requester *who);
/* Returns the start of a sentence about a reader, like "The service account web of the namespace shop". */
struct description access_subjects_describe(const struct requester *who);
/* Returns a sentence, without its full stop, about a requester whose evidence counts only on an enrolled workload. */
struct description access_subjects_explain_refusal(const struct requester *who);

bool access_subjects_are_divided(const struct policy *p); /* every reader opens only the secrets below its own name */
bool access_subjects_is_limited(const struct admission_question *q, const struct requester *who); /* the same for one */
/* Returns ERR_POLICY if `own_secrets` lets no caller open a secret with this name. */
MUST_CHECK int access_subjects_check_name(const struct policy *p, const char *secret_name, struct err *err);

#endif
