/* html_text: writes text, numbers and times as HTML. */
#include "orchestrator/admin/base/html_text.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/base/assets.h"
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define LAST_S INT64_C(253402300799) /* of the year 9999 */

void html_bytes(struct buf *out, struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.p[i];
        if (c == '<' || c == '>' || c == '&' || c == '"' || c == '\'')
            buf_printf(out, "&#%u;", c);
        else
            buf_u8(out, c < 0x20 || c == 0x7f ? '?' : c);
    }
}

void html_text(struct buf *out, const char *text)
{
    html_bytes(out, bytes_str(text));
}

void html_number(struct buf *out, uint64_t n)
{
    char digits[24];
    int len = snprintf(digits, sizeof(digits), "%" PRIu64, n);
    for (int i = 0; i < len; i++)
        buf_printf(out, "%s%c", i > 0 && (len - i) % 3 == 0 ? "," : "", digits[i]);
}

void html_time(struct buf *out, enum html_time form, uint64_t ms)
{
    time_t seconds = (time_t)min_u64(ms / 1000, LAST_S);
    struct tm t = {0};
    char text[64];
    (void)gmtime_r(&seconds, &t);

    size_t len;
    if (form == HTML_DAY)
        len = strftime(text, sizeof(text), "%Y-%m-%d", &t);
    else if (form == HTML_LONG_DAY)
        len = strftime(text, sizeof(text), "%Y-%m-%d, %A", &t);
    else if (form == HTML_WEEK)
        len = strftime(text, sizeof(text), "%G-W%V", &t);
    else if (form == HTML_CLOCK)
        len = strftime(text, sizeof(text), "%H:%M:%S", &t);
    else
        len = strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &t);
    buf_put(out, BYTES(text, len));
}

void html_head(struct buf *out, const char *kind, const char *heading, const char *network, struct bytes more_css)
{
    /* The Content-Security-Policy keeps the page from running a script or loading anything, even if some text was not
     * escaped. */
    buf_printf(out,
               "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">"
               "<meta name=\"viewport\" content=\"width=device-width\">"
               "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">"
               "<title>Enfilade %s: ",
               kind);
    html_text(out, network);

    buf_str(out, "</title>\n<style>");
    buf_put(out, asset_report_css());
    buf_put(out, more_css);

    buf_printf(out, "</style></head><body>\n<h1>%s of ", heading);
    html_text(out, network);
    buf_str(out, "</h1>\n");
}
