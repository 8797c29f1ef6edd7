/* scratch: chooses the directory for tests that write a lot. */
#ifndef ENFILADE_TESTS_SCRATCH_H
#define ENFILADE_TESTS_SCRATCH_H

#include <stdio.h>
#include <stdlib.h>

/* A pattern for mkdtemp: in $TMPDIR where that fits, else in /tmp. */
static inline void scratch_pattern(const char *name, char *ret, size_t size)
{
    const char *base = getenv("TMPDIR");
    if (base == NULL || (size_t)snprintf(ret, size, "%s/enf-%s-XXXXXX", base, name) >= size)
        (void)snprintf(ret, size, "/tmp/enf-%s-XXXXXX", name);
}

#endif
