/* evidence_file: one piece of evidence on disk. It is a directory with one file for each part, or a file with only
 * the first part. */
#ifndef ENFILADE_ORCHESTRATOR_EVIDENCE_EVIDENCE_FILE_H
#define ENFILADE_ORCHESTRATOR_EVIDENCE_EVIDENCE_FILE_H

#include "common/evidence/evidence.h"

struct evidence_file { /* zero it first, and do not move it afterwards */
    const struct evidence_format *format;
    const char *folder; /* NULL if it is a single file */
    struct piece piece;
    struct piece item; /* the collateral in the directory */
    struct anchors anchors;
    struct verification owner; /* owns all the data */
};

/* If `format` is NULL, detects the format. Errors: ERR_NOT_FOUND, ERR_CONFIG, ERR_IO, and ERR_USAGE if no format
 * matches. */
MUST_CHECK int evidence_file_open(struct evidence_file *x, const char *path, const struct evidence_format *format,
                                  struct err *err);
/* Trusts the root certificates and keys in the directory. Files that do not parse are skipped. */
MUST_CHECK int evidence_file_trust(struct evidence_file *x, struct err *err);
struct verification evidence_file_inquiry(const struct evidence_file *x, uint64_t now_ms, struct err *err);
/* Lists the matching paths in the directory, sorted. The array ends with NULL. */
MUST_CHECK int evidence_file_list(struct evidence_file *x, const char *pattern, const char ***ret, struct err *err);
/* Reads any file and keeps it until evidence_file_close. Text with a byte-order mark is converted to plain UTF-8. */
MUST_CHECK int evidence_file_read(struct evidence_file *x, const char *path, struct bytes *ret, struct err *err);
/* Creates the directory, and writes those parts of the piece that its format defines. Errors: those of file_write. */
MUST_CHECK int evidence_file_write(const struct piece *p, const char *folder, struct err *err);
void evidence_file_close(struct evidence_file *x); /* also after a failure */

#endif
