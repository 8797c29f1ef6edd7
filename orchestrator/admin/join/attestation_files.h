/* attestation_files: reads the files that a vendor's tool wrote, and verifies the statements in them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_ATTESTATION_FILES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_ATTESTATION_FILES_H

#include "common/base/options.h"
#include "common/key_attestation/key_attestation.h"

/* Fills ret_text with the key attestation, which includes everything that the statements need. The caller decides
 * whether their roots are trusted. Call buf_done also after an error. Errors: ERR_CONFIG for a file of an unknown kind,
 * and those of file_read and key_attestation_read. */
MUST_CHECK int attestation_files_read(const struct cli_list *paths, struct key_statements *ret, struct buf *ret_text,
                                      struct err *err);

#endif
