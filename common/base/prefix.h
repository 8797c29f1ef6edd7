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

/* Removes the prefix from the text, and returns whether it was there. */
static inline bool bytes_take_prefix(struct bytes *text, const char *prefix)
{
    if (!bytes_start_with(*text, prefix))
        return false;

    size_t len = strlen(prefix);
    *text = BYTES(text->p + len, text->len - len);
    return true;
}

#endif
