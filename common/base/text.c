/* text: strict converters from strings to values. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/decimal.h"
#include "common/base/yaml.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define HEX_MAX 64u /* bytes */

static int missing(const char *field, struct err *err)
{
    return err_set(err, ERR_FORMAT, "%s: missing; add this key", field);
}

int text_u64(const char *text, const char *field, uint64_t min, uint64_t max, uint64_t *ret, struct err *err)
{
    uint64_t v;
    if (text == NULL)
        return missing(field, err);
    if (decimal_parse(bytes_str(text), &v) != 0)
        return err_set(err, ERR_FORMAT, "%s: '%.40s' is not a decimal number", field, text);
    if (v < min || v > max)
        return err_set(err, ERR_FORMAT, "%s: %s is not between %llu and %llu", field, text, (unsigned long long)min,
                       (unsigned long long)max);
    *ret = v;
    return 0;
}

int text_hex(const char *text, const char *field, uint8_t *ret, size_t len, struct err *err)
{
    if (text == NULL)
        return missing(field, err);
    size_t digits = strlen(text), i = 0;
    char lower[2 * HEX_MAX + 1];
    for (; i < digits && i < 2 * HEX_MAX; i++)
        lower[i] = text[i] >= 'A' && text[i] <= 'F' ? (char)(text[i] - 'A' + 'a') : text[i];
    lower[i] = '\0';
    if (digits == 2 * len && len <= HEX_MAX && hex_decode(BYTES(lower, i), ret, len) == 0)
        return 0;
    return err_set(err, ERR_FORMAT,
                   "%s: must be %zu bytes as lower-case hex: %zu digits are expected, but it has %zu characters", field,
                   len, 2 * len, digits);
}

int text_base64(const char *text, const char *field, size_t max, struct buf *ret, struct err *err)
{
    buf_init(ret, max);
    if (text == NULL)
        return missing(field, err);
    size_t room = strlen(text) / 4 * 3 + 3, len = 0;
    uint8_t *raw = malloc(room);
    if (raw == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    int rc = base64_decode(bytes_str(text), raw, room, &len);
    if (rc == 0) {
        buf_put(ret, BYTES(raw, len));
        rc = buf_ok(ret) ? 0 : ERR_TOO_LONG;
    }
    free(raw);
    if (rc == 0)
        return 0;
    buf_done(ret);
    if (rc == ERR_TOO_LONG)
        return err_set(err, ERR_FORMAT, "%s: more than %zu bytes", field, max);
    return err_set(err, ERR_FORMAT, "%s: not base64 (padded, without spaces)", field);
}

int text_base64_exact(const char *text, const char *field, uint8_t *ret, size_t len, struct err *err)
{
    CLEANUP(buf_done) struct buf raw;
    TRY(text_base64(text, field, bytes_str(text).len + 4, &raw, err));
    if (raw.len != len || len == 0)
        return err_set(err, ERR_FORMAT, "%s: has %zu bytes, must have %zu", field, raw.len, len);
    memcpy(ret, raw.p, len);
    return 0;
}

/* The time that people mean by 2026-1-2 or "2026-01-02 09:30+01:00", in our spelling; "" when it is none. */
static void spell_time(const char *text, char ret[CLOCK_TEXT_LEN + 1])
{
    struct tm t = {0};
    int n = 0, zone_h = 0, zone_m = 0;
    char sign = '+';
    ret[0] = '\0';
    if (sscanf(text, "%4d-%2d-%2d%n", &t.tm_year, &t.tm_mon, &t.tm_mday, &n) != 3)
        return;
    text += n;
    if (*text != '\0' && sscanf(text, "%*1[ Tt]%2d:%2d%n", &t.tm_hour, &t.tm_min, &n) != 2)
        return;
    text += *text != '\0' ? n : 0;
    if (*text == ':' && sscanf(text, ":%2d%n", &t.tm_sec, &n) == 1)
        text += n;
    if (*text == '+' || *text == '-') {
        if (sscanf(text, "%c%2d:%2d%n", &sign, &zone_h, &zone_m, &n) != 3)
            return;
        text += n;
    } else if (*text == 'Z' || *text == 'z')
        text++;
    struct tm same = {.tm_year = t.tm_year - 1900,
                      .tm_mon = t.tm_mon - 1,
                      .tm_mday = t.tm_mday,
                      .tm_hour = t.tm_hour,
                      .tm_min = t.tm_min,
                      .tm_sec = t.tm_sec};
    time_t s = timegm(&same);
    if (*text != '\0' || s <= 0 || same.tm_mon != t.tm_mon - 1 || same.tm_mday != t.tm_mday ||
        same.tm_hour != t.tm_hour || same.tm_min != t.tm_min)
        return; /* there is no such day or hour */
    s -= (sign == '-' ? -1 : 1) * (zone_h * 3600 + zone_m * 60);
    clock_text((uint64_t)s * 1000, ret);
}

int text_time(const char *text, const char *field, uint64_t *ret_ms, struct err *err)
{
    if (text == NULL)
        return missing(field, err);
    if (clock_parse(text, ret_ms) == 0)
        return 0;
    char meant[CLOCK_TEXT_LEN + 1];
    spell_time(text, meant);
    return err_set(err, ERR_FORMAT, "%s: '%.40s' is not a time like 2026-11-24T19:00:00Z%s%s", field, text,
                   meant[0] != '\0' ? "; write " : "", meant);
}

bool name_ok(struct bytes name)
{
    if (name.len == 0 || name.len > NAME_MAX_LEN)
        return false;
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.p[i];
        bool word = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        if (!word && (i == 0 || (c != '.' && c != '_' && c != '-')))
            return false;
    }
    return true;
}

int text_name(const char *text, const char *field, struct err *err)
{
    if (text == NULL)
        return missing(field, err);
    if (!name_ok(bytes_str(text)))
        return err_set(err, ERR_FORMAT,
                       "%s: '%.70s' is not a name: use 1 to %d of a-z 0-9 . _ - and begin with a letter or digit",
                       field, text, NAME_MAX_LEN);
    return 0;
}
