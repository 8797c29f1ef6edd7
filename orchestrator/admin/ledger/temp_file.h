/* temp_file: holds data that is too large for memory in an unnamed file under $TMPDIR or /tmp. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_TEMP_FILE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_TEMP_FILE_H

#include "common/base/bytes.h"
#include <stdio.h>

struct temp_file { /* zeroed, it is empty */
    FILE *file;
    uint64_t len;    /* bytes */
    bool has_failed; /* a write has failed, so all later calls fail too */
};

/* ERR_IO. */
MUST_CHECK int temp_file_append(struct temp_file *s, struct bytes data, struct err *err);
/* Reads len bytes at the offset `at`. ERR_IO. */
MUST_CHECK int temp_file_read(const struct temp_file *s, uint64_t at, void *ret, size_t len, struct err *err);
void temp_file_truncate(struct temp_file *s, uint64_t len); /* keeps only the first len bytes */
void temp_file_done(struct temp_file *s);

#endif
