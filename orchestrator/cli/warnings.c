/* warnings: prints a warning as a line, or holds it for a JSON object. */
#include "orchestrator/cli/warnings.h"
#include "common/base/cleanup.h"
#include "orchestrator/base/notices.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static char held[WARNINGS_HELD_MAX][ERR_TEXT_MAX];
static size_t held_count;
static bool is_holding;

void warnings_hold(void)
{
    is_holding = true;
}

void warnings_add(const char *format, ...)
{
    if (held_count == WARNINGS_HELD_MAX)
        warnings_flush();

    char *text = held[held_count];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, ERR_TEXT_MAX, format, args);
    va_end(args);

    if (is_holding)
        held_count++;
    else
        (void)fprintf(stderr, "enfilade: warning: %s\n", text);
}

void warnings_on_notice(void *, const struct enf_notice *notice)
{
    if (str_equal(notice->what, NOTICES_NEEDS))
        warnings_add("%s", notice->text);
}

void warnings_take(struct json *j)
{
    if (held_count == 0)
        return;

    json_open(j, "warnings", '[');
    for (size_t i = 0; i < held_count; i++)
        json_text(j, NULL, held[i]);
    json_close(j, ']');
    held_count = 0;
}

void warnings_flush(void)
{
    if (held_count == 0)
        return;

    struct buf out = {.max = WARNINGS_JSON_MAX};

    struct json j = json_begin(&out);
    warnings_take(&j);
    json_end_on_stderr(&j);
}
