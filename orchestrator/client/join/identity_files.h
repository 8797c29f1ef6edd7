/* identity_files: writes the key and the certificate of a workload or a device CA. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_JOIN_IDENTITY_FILES_H
#define ENFILADE_ORCHESTRATOR_CLIENT_JOIN_IDENTITY_FILES_H

#include "common/base/bytes.h"
#include "common/base/err.h"

MUST_CHECK int identity_files_save_certificate(struct bytes der, const char *path, struct err *err); /* as PEM */

/* Loads a P-256 key, or generates and saves one if the file does not exist. Free it with identity_key_free. */
MUST_CHECK int identity_files_load_or_make_key(const char *path, void **ret_key, struct err *err);

#endif
