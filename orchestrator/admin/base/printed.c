/* printed: writes a text into the struct that it returns. */
#include "orchestrator/admin/base/printed.h"
#include <stdarg.h>
#include <stdio.h>

struct description printed_text(const char *format, ...)
{
    struct description d = {""};

    va_list ap;
    va_start(ap, format);
    const int len = vsnprintf(d.text, sizeof(d.text), format, ap);
    va_end(ap);

    if ((size_t)len >= sizeof(d.text))
        memcpy(d.text + sizeof(d.text) - sizeof("..."), "...", sizeof("..."));
    return d;
}

const char *printed_secret(const struct document *envelope)
{
    return envelope->envelope.secret_name[0] != '\0' ? envelope->envelope.secret_name : envelope->name;
}
