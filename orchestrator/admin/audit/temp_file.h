/* temp_file: what is too much for memory, in a file without a name below $TMPDIR, else /tmp. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_TEMP_FILE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_TEMP_FILE_H

#include "common/base/bytes.h"
#include <stdio.h>

struct temp_file { /* {0} is an empty one */
    FILE *file;
    uint64_t len; /* bytes */
    bool is_lost; /* a write has failed, and so does all that follows */
};

/* At its end. ERR_IO. */
MUST_CHECK int temp_file_append(struct temp_file *s, struct bytes data, struct err *err);
/* len bytes of those that were put, from `at` on. ERR_IO. */
MUST_CHECK int temp_file_read(const struct temp_file *s, uint64_t at, void *ret, size_t len, struct err *err);
void temp_file_truncate(struct temp_file *s, uint64_t len); /* only the first len bytes stay */
void temp_file_done(struct temp_file *s);

#endif
