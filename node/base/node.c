/* node: the node's own reading of the time. */
#include "node/base/node.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include <stdlib.h>

/* A time that has passed: documents were signed then. After a reset of the clock, only the status is known to be
 * younger than the reset. */
static uint64_t signed_ms(const struct node *n)
{
    static const enum document_type signed_[] = {DOCUMENT_ROOT, DOCUMENT_ROSTER, DOCUMENT_STATUS};
    const struct document *status = shelf_status(n->shelf);
    if (status != NULL && status->status.clock_resets > 0)
        return status->issued_ms;

    uint64_t floor = 0;
    for (size_t i = 0; i < COUNT_OF(signed_); i++) {
        const struct document *d = shelf_find(n->shelf, signed_[i], BYTES_NONE);
        if (d != NULL)
            floor = max_u64(floor, d->issued_ms);
    }
    return floor;
}

/* Like signed_ms, but the newest entry of this node's log counts too. */
static uint64_t passed_ms(const struct node *n)
{
    uint64_t floor = signed_ms(n), written = n->log != NULL ? node_log_last_time(n->log) : 0;
    return max_u64(written, floor);
}

/* The node cannot know which of the two times is the wrong one. The text has no seconds, so that the nodes' texts are
 * equal and share a line in `network status`. */
static int clock_behind_error(const struct node *n, uint64_t newest_ms, struct err *err)
{
    const bool is_entry = n->log != NULL && node_log_last_time(n->log) >= newest_ms;
    return err_set(err, ERR_CLOCK,
                   "the system clock is behind %s, dated %.16sZ. It says %.16sZ: correct it. If it is correct, a clock "
                   "was ahead earlier: wait until that date, or run `enfilade plan --reset-clock --sign`",
                   is_entry ? "this node's newest ledger entry" : "the newest document", time_text(newest_ms).text,
                   time_text(clock_now_ms(&n->clock)).text);
}

static int read_clock(const struct node *n, uint64_t floor, uint64_t *ret_ms, struct err *err)
{
    uint64_t now = n->clock.now_ms(n->clock.arg);
    int64_t moved = clock_watch_moved_ms(&n->watch, now, n->clock.monotonic_ms(n->clock.arg));
    if (shelf_status(n->shelf) == NULL)
        return err_set(err, ERR_STATUS, "this node has no status document yet");
    if (now + CLOCK_SKEW_MS < floor && !mutant("CLOCK_FLOOR"))
        return clock_behind_error(n, floor, err);

    /* A clock that is set could otherwise open a time window, or keep an expired document in use. */
    if (llabs(moved) > CLOCK_SKEW_MS && !mutant("CLOCK_MOVED"))
        return err_set(err, ERR_CLOCK,
                       "the system clock was set %s by %lld s: nothing is granted until it is corrected or has been "
                       "stable for %u minutes",
                       moved > 0 ? "forward" : "back", (llabs(moved) + 500) / 1000, CLOCK_SETTLE_MS / 60000u);

    *ret_ms = max_u64(now, floor);
    return 0;
}

int node_now(const struct node *n, uint64_t *ret_ms, struct err *err)
{
    return read_clock(n, passed_ms(n), ret_ms, err);
}

int node_now_for_others(const struct node *n, uint64_t *ret_ms, struct err *err)
{
    return read_clock(n, signed_ms(n), ret_ms, err);
}

int node_stamp(const struct node *n, uint64_t *ret_ms, struct err *err)
{
    const struct document *status = shelf_status(n->shelf);
    uint64_t now = 0;
    int rc = node_now(n, &now, err);
    if (rc == 0 && now >= status->expires_ms)
        rc = err_set(err, ERR_STATUS, "the newest status has expired");

    *ret_ms = rc == 0 ? now : signed_ms(n); /* the log itself keeps its times from falling */
    return rc;
}

bool node_clock_has_jumped(const struct node *n)
{
    return clock_watch_has_jumped(&n->watch, clock_now_ms(&n->clock), clock_monotonic_ms(&n->clock));
}

uint64_t node_believed_ms(const struct node *n)
{
    const uint64_t now_ms = clock_now_ms(&n->clock), monotonic_ms = clock_monotonic_ms(&n->clock);
    const bool has_jumped = clock_watch_has_jumped(&n->watch, now_ms, monotonic_ms);
    return has_jumped ? monotonic_ms + (uint64_t)n->watch.believed_ms : now_ms;
}

uint64_t node_steady_ms(const struct node *n)
{
    uint64_t now_ms = 0;
    if (!n->watch.has_seen || node_now(n, &now_ms, NULL) != 0)
        return 0;
    return clock_monotonic_ms(&n->clock) - n->watch.steady_ms;
}

bool node_may_delete(const struct node *n, uint64_t age_ms)
{
    return node_steady_ms(n) >= node_steady_needed_ms(age_ms);
}

/* The watch starts only once the clock agrees with the documents, so that a correction does not count as a jump. */
void node_watch(struct node *n)
{
    uint64_t stamp = 0;
    if (n->watch.has_seen || node_stamp(n, &stamp, NULL) == 0)
        clock_watch_look(&n->watch, n->clock.now_ms(n->clock.arg), n->clock.monotonic_ms(n->clock.arg));
}
