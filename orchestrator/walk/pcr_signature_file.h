/* pcr_signature_file: reads the file with systemd's signatures over PCR 11, which a workload sends with its quote. */
#ifndef ENFILADE_ORCHESTRATOR_WALK_PCR_SIGNATURE_FILE_H
#define ENFILADE_ORCHESTRATOR_WALK_PCR_SIGNATURE_FILE_H

#include "common/base/bytes.h"

/* Both functions initialise *ret, and the caller calls buf_done on it even after an error. */

/* Errors: ERR_NOT_FOUND, ERR_IO, ERR_CONFIG (it is too long or not text). */
MUST_CHECK int pcr_signature_file_read(const char *path, struct buf *ret, struct err *err);
/* If path is NULL, it looks where systemd puts the file. *ret is empty if there is none, because the stage may have an
 * alternative. */
MUST_CHECK int pcr_signature_file_load(const char *path, struct buf *ret, struct err *err);

#endif
