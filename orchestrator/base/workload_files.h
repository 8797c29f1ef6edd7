/* workload_files: decides which of a workload's files a process uses, as root or as an application's own user. */
#ifndef ENFILADE_ORCHESTRATOR_BASE_WORKLOAD_FILES_H
#define ENFILADE_ORCHESTRATOR_BASE_WORKLOAD_FILES_H

#include "orchestrator/base/config.h"

#define WORKLOAD_FILES_CONFIG "/etc/enfilade/client.yaml"

/* Returns $ENFILADE_CONFIG, or else WORKLOAD_FILES_CONFIG. A setuid program ignores the variable. */
const char *workload_files_default_config(void);
/* Returns ERR_CONFIG, with the step that root must take, if another user's file is closed to this process. */
MUST_CHECK int workload_files_check_access(const char *path, struct err *err);
/* The key must belong to this user or to root. The caller frees it with identity_key_free. The errors are those of
 * key_file_load. */
MUST_CHECK int workload_files_load_key(const char *path, void **ret_pkey, struct err *err);
/* Returns true if an enrolled workload's `state` is root's, and closed to this process. Root reads that directory, so
 * an application must not be given it, and does without. */
bool workload_files_is_roots_state(const struct client_config *c);

#endif
