/* evidence_dir: pieces of evidence as files in a folder. */
#ifndef ENFILADE_ORCHESTRATOR_ATTEST_EVIDENCE_DIR_H
#define ENFILADE_ORCHESTRATOR_ATTEST_EVIDENCE_DIR_H

#include "orchestrator/attest/attest.h"

/* The folder's files are one piece, those of each subfolder another; names that begin with a dot
 * are passed over. Appends a message Pieces, nothing for an empty folder.
 * ERR_TOO_LONG (bytes, parts, pieces), ERR_FORMAT (not plain files), ERR_IO. */
MUST_CHECK int evidence_dir_read(const char *folder, const char *format, struct buf *out, struct err *err);
/* Into a folder that is made here. ERR_CONFIG (also: it is there already), ERR_IO. */
MUST_CHECK int evidence_dir_write(const struct msg_piece *piece, const char *folder, struct err *err);
/* Appends a file of an open folder to its end, whatever size it claims. 0 or an errno; EFBIG. */
MUST_CHECK int evidence_dir_read_file(int folder, const char *name, struct buf *out);

#endif
