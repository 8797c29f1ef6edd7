/* policy_end: looks for the marked line. */
#include "common/documents/policy_end.h"
#include <string.h>

bool policy_end_is_marked(struct bytes text)
{
    static const char key[] = "expires: ";
    const size_t key_len = strlen(key), mark_len = strlen(POLICY_END_MARK);
    struct bytes line;
    for (struct cursor c = {text}; cursor_line(&c, &line) == 0;) {
        if (line.len > key_len + mark_len && memcmp(line.p, key, key_len) == 0 &&
            memcmp(line.p + line.len - mark_len, POLICY_END_MARK, mark_len) == 0)
            return true;
    }
    return false;
}

uint64_t policy_end_ms(const struct document *d)
{
    return d->type == DOCUMENT_POLICY && policy_end_is_marked(d->text) ? d->expires_ms : 0;
}
