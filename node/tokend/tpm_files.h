/* tpm_files: the files of the TPM check, which proto/tpm_check.h names. */
#ifndef ENFILADE_NODE_TOKEND_TPM_FILES_H
#define ENFILADE_NODE_TOKEND_TPM_FILES_H

#include "common/walk/tpm_list.h"
#include "node/tokend/config.h"
#include "proto/tpm_check.h"
#include <limits.h>

struct tpm_paths {
    char marker[PATH_MAX], documents[PATH_MAX], directory[PATH_MAX], around[PATH_MAX], program[PATH_MAX];
    bool shares_user; /* with the node, so no permission can keep the node out */
};

void tpm_files_start(const struct tokend_config *c); /* once, before the first child is started */
const struct tpm_paths *tpm_files_paths(void);
MUST_CHECK int tpm_files_check_directory(struct err *err); /* ERR_CONFIG if the node could put a list there */

bool tpm_files_enforce(void); /* true unless the marker is known to exist */
/* *ret is valid until the next call. ERR_NOT_FOUND, ERR_CONFIG, ERR_INTEGRITY, ERR_IO. */
MUST_CHECK int tpm_files_list(const struct tpm_list **ret, struct err *err);
uint64_t tpm_files_report(void); /* for TokenPublic.tpm_check */

#endif
