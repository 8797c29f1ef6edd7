/* policy_layout: joins lines of the signed form, which has one key or list item on each line. */
#include "orchestrator/admin/analysis/policy_layout.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include <string.h>

#define FACTOR "device_name:\n"
#define LIST "patterns:\n"
#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-'"

/* `text` follows the line of the factor. Returns what follows its list, or NULL if the factor has anything but names.
 */
static const char *join_names(const char *text, struct buf *names)
{
    const size_t indent = strspn(text, " ");
    if (!str_starts_with(text + indent, LIST))
        return NULL;

    for (text += indent + strlen(LIST); strspn(text, " ") >= indent && indent > 0;) {
        text += strspn(text, " ");
        const size_t len = str_starts_with(text, "- ") ? strspn(text + 2, PLAIN) : 0;
        if (len == 0 || text[2 + len] != '\n')
            return NULL;

        buf_printf(names, "%s%.*s", names->len > 0 ? ", " : "", (int)len, text + 2);
        text += 2 + len + 1;
    }
    return names->len > 0 && buf_ok(names) ? text : NULL;
}

void policy_layout_write(const struct document *policy, struct buf *out)
{
    CLEANUP(buf_done) struct buf draft = {.max = DOCUMENT_MAX};
    CLEANUP(buf_done) struct buf names = {.max = DOCUMENT_MAX};
    policy_draft_write(policy, &draft);

    const char *text = buf_cstr(&draft);
    if (text == NULL) {
        out->failed = true;
        return;
    }

    for (const char *factor; (factor = strstr(text, FACTOR)) != NULL;) {
        const char *list = factor + strlen(FACTOR);
        names.len = 0;
        const char *rest = join_names(list, &names);
        buf_printf(out, "%.*s", (int)((rest != NULL ? factor : list) - text), text);
        if (rest != NULL)
            buf_printf(out, "device_name: {patterns: [%.*s]}\n", PRINTF_BYTES(names));
        text = rest != NULL ? rest : list;
    }
    buf_str(out, text);
}
