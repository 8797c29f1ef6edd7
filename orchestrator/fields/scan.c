/* scan: every function stops at the end of the text. */
#include "orchestrator/fields/scan.h"
#include "common/base/minmax.h"
#include <string.h>

bool scan_is_one_of(uint8_t c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

bool scan_begins_with_one_of(struct bytes text, const char *set)
{
    return text.len > 0 && scan_is_one_of(text.p[0], set);
}

struct bytes scan_take(struct bytes *text, size_t len)
{
    struct bytes taken = BYTES(text->p, min_size(len, text->len));
    if (taken.len > 0)
        *text = BYTES(text->p + taken.len, text->len - taken.len);
    return taken;
}

struct bytes scan_while(struct bytes *text, const char *set)
{
    size_t len = 0;
    while (len < text->len && scan_is_one_of(text->p[len], set))
        len++;
    return scan_take(text, len);
}

bool scan_has_only(struct bytes text, const char *set)
{
    scan_while(&text, set);
    return text.len == 0;
}

struct bytes scan_until(struct bytes *text, const char *set)
{
    size_t len = 0;
    while (len < text->len && !scan_is_one_of(text->p[len], set))
        len++;
    return scan_take(text, len);
}

bool scan_word(struct bytes *text, const char *word)
{
    size_t len = strlen(word);
    if (text->len == 0 || text->len < len || memcmp(text->p, word, len) != 0)
        return false;
    scan_take(text, len);
    return true;
}

struct bytes scan_before(struct bytes text, struct bytes rest)
{
    return BYTES(text.p, text.len - rest.len);
}

/* Every value passes through here, and long ones are usually base64 on one line. So memchr looks first. */
size_t scan_line_ends(struct bytes text)
{
    if (text.len == 0 || (memchr(text.p, '\n', text.len) == NULL && memchr(text.p, '\r', text.len) == NULL))
        return 0;

    size_t count = 0;
    for (size_t i = 0; i < text.len; i++) {
        const bool ends_pair = i > 0 && text.p[i - 1] == '\r';
        count += text.p[i] == '\r' || (text.p[i] == '\n' && !ends_pair);
    }
    return count;
}
