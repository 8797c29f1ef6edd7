/* evidence_dir: reads and writes pieces of evidence as files in a directory. */
#ifndef ENFILADE_ORCHESTRATOR_ATTEST_EVIDENCE_DIR_H
#define ENFILADE_ORCHESTRATOR_ATTEST_EVIDENCE_DIR_H

#include "orchestrator/attest/attest.h"

/* The files of the directory form one piece, and those of each subdirectory form another. Names that begin with a
 * dot are skipped. Appends a Pieces message, or nothing if the directory is empty. Errors: ERR_TOO_LONG (too many
 * bytes, files or pieces), ERR_FORMAT (not regular files), ERR_IO. */
MUST_CHECK int evidence_dir_read(const char *folder, const char *format, struct buf *out, struct err *err);
/* Creates the directory and writes the piece into it. Errors: ERR_CONFIG, also if it exists, and ERR_IO. */
MUST_CHECK int evidence_dir_write(const struct msg_piece *piece, const char *folder, struct err *err);
/* Appends a file of an open directory. It reads to the end, whatever size the file reports. Returns 0 or an errno
 * value, which is EFBIG if `out` is full. */
MUST_CHECK int evidence_dir_read_file(int folder, const char *name, struct buf *out);

#endif
