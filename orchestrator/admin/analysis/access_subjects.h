/* access_subjects: says which subjects of tokens a policy admits, such as the service accounts of Kubernetes.
 * Each provisioning key of a fleet counts as a subject too.
 *
 * A subject counts if any stage names it, so a list may have one that another stage refuses, but never lacks one. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_SUBJECTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_SUBJECTS_H

#include "orchestrator/admin/analysis/access_workloads.h"

/* Visits each subject or pattern once. With a secret's name, it leaves out those that `own_secrets` refuses. */
void access_subjects_each(const struct policy *p, const char *secret_name, access_workloads_visit visit, void *arg);
/* Returns whether a factor admits this subject, or everything that this pattern matches. */
bool access_subjects_include(const struct policy *p, const char *subject);
/* Returns whether every caller needs a token, or a certificate of a fleet. */
bool access_subjects_are_required(const struct policy *p);
/* Returns the start of a sentence, like "The service account web of the namespace shop". */
struct description access_subjects_describe(const char *subject);

/* Returns ERR_POLICY if `own_secrets` lets no caller open a secret with this name. */
MUST_CHECK int access_subjects_check_name(const struct policy *p, const char *secret_name, struct err *err);

#endif
