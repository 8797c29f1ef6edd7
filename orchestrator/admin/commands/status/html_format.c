/* html_format: copies the format, and passes each argument to html_text. */
#include "orchestrator/admin/commands/status/html_format.h"
#include "orchestrator/admin/base/html_text.h"
#include <assert.h>
#include <stdarg.h>

void html_format(struct buf *out, const char *format, ...)
{
    va_list texts;
    va_start(texts, format);

    for (const char *at = strchr(format, '%'); at != NULL; at = strchr(format, '%')) {
        assert(at[1] == 's');
        buf_put(out, BYTES(format, (size_t)(at - format)));
        html_text(out, va_arg(texts, const char *));
        format = at + 2;
    }

    buf_str(out, format);
    va_end(texts);
}
