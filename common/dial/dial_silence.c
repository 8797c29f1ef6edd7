/* dial_silence: replaces a warm connection that no longer carries data. */
#include "common/base/minmax.h"
#include "common/dial/dial_inside.h"

static void drop_idle(struct dial_pool *p)
{
    for (struct dial *d = p->first, *next; d != NULL; d = next) {
        next = d->next_parked;
        if (d->ready && !d->is_replacement)
            dial_pool_drop(d);
    }
}

/* The node has completed a handshake that began after our request, so the old connection is dead. Whatever dropped it
 * has probably dropped the others too. */
static void on_fresh_ready(void *arg, struct conn *, const struct tls_peer *)
{
    struct dial *d = arg, *fresh = d->rival;
    d->rival = NULL;
    drop_idle(d->pool);
    fresh->is_replacement = true;
    dial_pool_add(fresh);
    conn_abort(d->conn, ERR_CLOSED, "the kept connection no longer carries data");
}

static void on_fresh_close(void *arg, const struct err *)
{
    dial_stop_rival(arg);
}

static void on_late(struct dial *d)
{
    static const struct dial_events events = {.on_ready = on_fresh_ready, .on_close = on_fresh_close};
    d->rival = dial_copy_target(d);
    if (d->rival == NULL)
        return;

    d->rival->events = &events;
    d->rival->arg = d;
    if (dial_connect(d->rival) != 0)
        dial_stop_rival(d);
}

void dial_expect_answer(struct dial *d)
{
    uint64_t late_ms = d->handshake_ms * 3 / 2; /* a handshake takes two round trips */
    if (d->is_unproven && d->conn != NULL && d->wake == NULL && d->rival == NULL)
        (void)dial_start_timer(d, max_u64(late_ms, DIAL_LATE_MIN_MS), on_late);
}

uint64_t dial_responsive_ms(const struct dial *d)
{
    if (!d->ready || d->conn == NULL)
        return 0;
    if (!d->is_unproven)
        return UINT64_MAX;
    if (d->wake == NULL)
        return 0;
    return d->wake->on_time == on_late ? uv_timer_get_due_in(&d->wake->timer) : DIAL_LATE_MIN_MS;
}
