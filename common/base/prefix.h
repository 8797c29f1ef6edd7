/* prefix: tests how a text begins or ends, or what it contains. Not for secrets, because the time depends on the
 * content. */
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

static inline bool bytes_end_with(struct bytes text, struct bytes suffix)
{
    return text.len >= suffix.len && bytes_equal(BYTES(text.p + text.len - suffix.len, suffix.len), suffix);
}

static inline bool str_starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns the first place where the text has `part`, or NULL. An empty text has nothing. */
static inline const uint8_t *bytes_find(struct bytes text, const char *part)
{
    return text.len > 0 ? memmem(text.p, text.len, part, strlen(part)) : NULL;
}

/* Returns whether the text has only ASCII characters from the space to the tilde. */
static inline bool bytes_is_printable(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.p[i] < ' ' || text.p[i] > '~')
            return false;
    return true;
}

static inline bool bytes_contain(struct bytes text, const char *part)
{
    return bytes_find(text, part) != NULL;
}

#endif
