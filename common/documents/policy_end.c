/* policy_end: looks for the marked line. */
#include "common/documents/policy_end.h"
#include <string.h>

#include "common/base/split.h"

bool policy_end_is_marked(struct bytes text)
{
    const struct bytes mark = bytes_str(POLICY_END_MARK);
    struct bytes value;
    for (struct cursor c = {text}; cursor_find_line(&c, "expires: ", &value);)
        if (value.len > mark.len && bytes_end_with(value, mark))
            return true;
    return false;
}

uint64_t policy_end_ms(const struct document *d)
{
    return d->type == DOCUMENT_POLICY && policy_end_is_marked(d->text) ? d->expires_ms : 0;
}
