/* prefix: tests how a run of bytes begins. Not for secrets, because the time depends on the content. */
#ifndef ENFILADE_BASE_PREFIX_H
#define ENFILADE_BASE_PREFIX_H

#include "common/base/bytes.h"
#include <string.h>

static inline bool bytes_start_with(struct bytes text, const char *prefix)
{
    size_t len = strlen(prefix);
    return text.len >= len && (len == 0 || memcmp(text.p, prefix, len) == 0);
}

#endif
