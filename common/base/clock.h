/* clock: time as an interface, so that simulators and tests own it. */
#ifndef ENFILADE_BASE_CLOCK_H
#define ENFILADE_BASE_CLOCK_H

#include "common/base/err.h"
#include <stdint.h>

struct clock {
    uint64_t (*now_ms)(void *arg);       /* ms since the epoch, UTC */
    uint64_t (*monotonic_ms)(void *arg); /* for deadlines; goes on while the machine sleeps */
    void *arg;
};

struct clock clock_system(void);
uint64_t clock_now_ms(const struct clock *c);
uint64_t clock_monotonic_ms(const struct clock *c);
/* For code that is not given a clock. The monotonic one is CLOCK_BOOTTIME: do not mix it with times of CLOCK_MONOTONIC,
 * such as those of uv_now. */
uint64_t clock_system_now_ms(void);
uint64_t clock_system_monotonic_ms(void);
/* For a loop that polls. Returns false at once if clock_system_monotonic_ms has reached until_ms. Otherwise it sleeps
 * for pause_ms, or until a signal is handled, and returns true.
 *
 *     while (!is_ready(x))
 *         if (!clock_pause_before(until_ms, POLL_MS))
 *             return err_set(err, ERR_DEADLINE, …); */
MUST_CHECK bool clock_pause_before(uint64_t until_ms, unsigned pause_ms);

#define CLOCK_SKEW_MS 120000u /* how far two honest clocks may differ: of nodes, workloads and signers */

/* A wall clock that moved against the monotonic one by more than the skew is not believed until it is back, or has held
 * for CLOCK_SETTLE_MS: then somebody set it right. Pure; zeroed: nothing was seen yet. */
#define CLOCK_SETTLE_MS 300000u
struct clock_watch {
    bool has_seen;
    int64_t believed_ms, seen_ms; /* wall clock minus monotonic */
    uint64_t since_ms;            /* monotonic: seen_ms has held since then */
    uint64_t steady_ms;           /* monotonic: the first look, or when the last jump settled */
};
void clock_watch_look(struct clock_watch *w, uint64_t now_ms, uint64_t monotonic_ms); /* about once a second */
/* How far the wall clock is from where it is believed to be; 0 when nothing was seen yet. */
int64_t clock_watch_moved_ms(const struct clock_watch *w, uint64_t now_ms, uint64_t monotonic_ms);
bool clock_watch_has_jumped(const struct clock_watch *w, uint64_t now_ms, uint64_t monotonic_ms); /* and not settled */

/* RFC 3339 in UTC with whole seconds, the one spelling of times in documents: "2026-11-24T19:00:00Z". */
#define CLOCK_TEXT_LEN 20
/* Whole seconds, rounded down; times after 9999-12-31T23:59:59Z read as that one. */
void clock_text(uint64_t ms, char ret_text[CLOCK_TEXT_LEN + 1]);
/* ERR_FORMAT for any other spelling, impossible dates and years outside 1970..9999 */
MUST_CHECK int clock_parse(const char *text, uint64_t *ret_ms);

#endif
