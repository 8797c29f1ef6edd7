/* evidence_file: a piece of evidence on disk: a folder with a file for each part, or its first part alone. */
#ifndef ENFILADE_ORCHESTRATOR_EVIDENCE_EVIDENCE_FILE_H
#define ENFILADE_ORCHESTRATOR_EVIDENCE_EVIDENCE_FILE_H

#include "common/evidence/evidence.h"

struct evidence_file { /* zeroed before; must not move */
    const struct evidence_format *format;
    const char *folder; /* NULL: it is one file */
    struct piece piece;
    struct piece item; /* the collateral that lies in the folder */
    struct anchors anchors;
    struct verification owner; /* of all bytes */
};

/* format NULL: the one that reads it. ERR_NOT_FOUND, ERR_CONFIG, ERR_IO; ERR_USAGE: no format does. */
MUST_CHECK int evidence_file_open(struct evidence_file *x, const char *path, const struct evidence_format *format,
                                  struct err *err);
/* The roots and keys in its folder become anchors; a key that is none trusts nothing. */
MUST_CHECK int evidence_file_trust(struct evidence_file *x, struct err *err);
struct verification evidence_file_inquiry(const struct evidence_file *x, uint64_t now_ms, struct err *err);
/* The paths in its folder whose names match, in order; they end with NULL. */
MUST_CHECK int evidence_file_list(struct evidence_file *x, const char *pattern, const char ***ret, struct err *err);
/* Any file, kept until evidence_file_close; a text as its editor saved it becomes plain. */
MUST_CHECK int evidence_file_read(struct evidence_file *x, const char *path, struct bytes *ret, struct err *err);
void evidence_file_close(struct evidence_file *x); /* after a failure too */

#endif
