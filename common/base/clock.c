/* clock: the system's clocks, and times as text. */
#include "common/base/clock.h"
#include "common/base/abort_unless.h"
#include "common/base/minmax.h"
#include <openssl/crypto.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define LAST_SECOND 253402300799u /* 9999-12-31T23:59:59Z */
#define DAY_SECONDS 86400u
#define FORMAT "%Y-%m-%dT%H:%M:%SZ"

static uint64_t read_ms(clockid_t id)
{
    struct timespec t;
    int rc = clock_gettime(id, &t);
    ABORT_UNLESS(rc == 0 && t.tv_sec >= 0);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

uint64_t clock_system_now_ms(void)
{
    return read_ms(CLOCK_REALTIME);
}

uint64_t clock_system_monotonic_ms(void)
{
    return read_ms(CLOCK_BOOTTIME);
}

bool clock_pause_before(uint64_t until_ms, unsigned pause_ms)
{
    if (clock_system_monotonic_ms() >= until_ms)
        return false;

    (void)poll(NULL, 0, (int)pause_ms);
    return true;
}

static uint64_t now_ms(void *)
{
    return clock_system_now_ms();
}

static uint64_t monotonic_ms(void *)
{
    return clock_system_monotonic_ms();
}

uint64_t clock_now_ms(const struct clock *c)
{
    return c->now_ms(c->arg);
}

uint64_t clock_monotonic_ms(const struct clock *c)
{
    return c->monotonic_ms(c->arg);
}

struct clock clock_system(void)
{
    return (struct clock){.now_ms = now_ms, .monotonic_ms = monotonic_ms, .arg = NULL};
}

void clock_watch_look(struct clock_watch *w, uint64_t now_ms, uint64_t monotonic_ms)
{
    int64_t offset = (int64_t)(now_ms - monotonic_ms);
    if (!w->has_seen)
        *w = (struct clock_watch){.has_seen = true,
                                  .believed_ms = offset,
                                  .seen_ms = offset,
                                  .since_ms = monotonic_ms,
                                  .steady_ms = monotonic_ms};
    if (llabs(offset - w->seen_ms) > CLOCK_SKEW_MS) {
        w->seen_ms = offset;
        w->since_ms = monotonic_ms;
    } else if (monotonic_ms - w->since_ms >= CLOCK_SETTLE_MS) {
        if (llabs(w->seen_ms - w->believed_ms) > CLOCK_SKEW_MS)
            w->steady_ms = monotonic_ms;
        w->believed_ms = w->seen_ms = offset;
        w->since_ms = monotonic_ms;
    }
}

int64_t clock_watch_moved_ms(const struct clock_watch *w, uint64_t now_ms, uint64_t monotonic_ms)
{
    return w->has_seen ? (int64_t)(now_ms - monotonic_ms) - w->believed_ms : 0;
}

bool clock_watch_has_jumped(const struct clock_watch *w, uint64_t now_ms, uint64_t monotonic_ms)
{
    return llabs(clock_watch_moved_ms(w, now_ms, monotonic_ms)) > CLOCK_SKEW_MS;
}

/* The calendar is OpenSSL's, because glibc's gmtime_r and timegm count leap seconds if TZ names a zone in right/. A
 * signed time must mean the same on every machine. */
static const struct tm epoch = {.tm_year = 70, .tm_mday = 1};

void clock_text(uint64_t ms, char ret_text[CLOCK_TEXT_LEN + 1])
{
    const uint64_t s = min_u64(ms / 1000, LAST_SECOND);
    struct tm t = epoch;
    ABORT_UNLESS(OPENSSL_gmtime_adj(&t, (int)(s / DAY_SECONDS), (long)(s % DAY_SECONDS)) == 1);
    ABORT_UNLESS(strftime(ret_text, CLOCK_TEXT_LEN + 1, FORMAT, &t) == CLOCK_TEXT_LEN);
}

int clock_parse(const char *text, uint64_t *ret_ms)
{
    struct tm t = {0};
    int days = 0, seconds = 0;
    if (text == NULL || strptime(text, FORMAT, &t) == NULL)
        return ERR_FORMAT;
    if (OPENSSL_gmtime_diff(&days, &seconds, &epoch, &t) != 1 || days < 0 || seconds < 0)
        return ERR_FORMAT;

    /* strptime also accepts other spellings, and days that the month does not have. */
    const uint64_t ms = ((uint64_t)days * DAY_SECONDS + (uint64_t)seconds) * 1000;
    char again[CLOCK_TEXT_LEN + 1];
    clock_text(ms, again);
    if (strcmp(text, again) != 0)
        return ERR_FORMAT;

    *ret_ms = ms;
    return 0;
}
