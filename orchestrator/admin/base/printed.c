/* printed: writes each text into the struct that it returns. */
#include "orchestrator/admin/base/printed.h"
#include "common/base/clock.h"
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

struct printed printed_time(uint64_t ms)
{
    struct printed time;
    clock_text(ms, time.text);
    return time;
}

struct printed printed_hex(struct bytes data)
{
    assert(data.len <= PRINTED_HEX_MAX);

    struct printed hex;
    hex_encode(data, hex.text);
    return hex;
}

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
