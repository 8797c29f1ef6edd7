/* split: takes a text apart at a separator. Not for secrets, because the time depends on the content. */
#ifndef ENFILADE_BASE_SPLIT_H
#define ENFILADE_BASE_SPLIT_H

#include "common/base/bytes.h"
#include "common/base/prefix.h"
#include <string.h>

/* Removes and returns the text before the separator, or all of it if there is none. The separator is removed too. */
static inline struct bytes bytes_take_until(struct bytes *text, char separator)
{
    const struct bytes all = *text;
    const uint8_t *end = all.len > 0 ? memchr(all.p, separator, all.len) : NULL;
    size_t len = end != NULL ? (size_t)(end - all.p) : all.len;
    *text = end != NULL ? BYTES(end + 1, all.len - len - 1) : BYTES_NONE;
    return BYTES(all.p, len);
}

/* Consumes a line, and returns what follows its first space. That is empty if there is no line or no space. */
static inline struct bytes cursor_line_value(struct cursor *c)
{
    struct bytes line;
    if (cursor_line(c, &line) != 0)
        return BYTES_NONE;

    (void)bytes_take_until(&line, ' ');
    return line;
}

/* Consumes the lines up to the next one that begins with `head`, and returns the rest of that line. */
static inline bool cursor_find_line(struct cursor *c, const char *head, struct bytes *ret_rest)
{
    while (cursor_line(c, ret_rest) == 0)
        if (bytes_take_prefix(ret_rest, head))
            return true;
    return false;
}

#endif
