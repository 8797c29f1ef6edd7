/* spool: what is too much for memory, in a file without a name below $TMPDIR, else /tmp. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_SPOOL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_SPOOL_H

#include "common/base/bytes.h"
#include <stdio.h>

struct spool { /* {0} is an empty one */
    FILE *file;
    uint64_t len; /* bytes */
    bool is_lost; /* a write has failed, and so does all that follows */
};

/* At its end. ERR_IO. */
MUST_CHECK int spool_put(struct spool *s, struct bytes data, struct err *err);
/* len bytes of those that were put, from `at` on. ERR_IO. */
MUST_CHECK int spool_get(const struct spool *s, uint64_t at, void *ret, size_t len, struct err *err);
void spool_cut(struct spool *s, uint64_t len); /* only the first len bytes stay */
void spool_done(struct spool *s);

#endif
