/* tpm_files: the files of the TPM check, which proto/tpm_check.h names. */
#ifndef ENFILADE_NODE_TOKEND_TPM_FILES_H
#define ENFILADE_NODE_TOKEND_TPM_FILES_H

#include "common/walk/tpm_list.h"
#include "node/tokend/config.h"
#include "proto/message.h"
#include "proto/tpm_check.h"
#include <limits.h>

struct tpm_paths {
    char marker[PATH_MAX], documents[PATH_MAX], directory[PATH_MAX], program[PATH_MAX];
};

/* The parent process calls this once, before it starts a child. Returns false if no list can be made on this host. */
bool tpm_files_start(const struct tokend_config *c);
const struct tpm_paths *tpm_files_paths(void);

bool tpm_files_enforce(void); /* true unless the marker is known not to exist */
/* *ret is valid until the next call. ERR_NOT_FOUND, ERR_INTEGRITY, ERR_IO. */
MUST_CHECK int tpm_files_list(const struct tpm_list **ret, struct err *err);

/* These two only inform the operator, so they ignore errors. */
void tpm_files_note_use(struct bytes policy_name);
void tpm_files_count_disagreement(void);

void tpm_files_report(struct msg_token_public *ret); /* sets the fields of the check */

#endif
