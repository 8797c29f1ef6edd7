/* wakeup: another thread wakes the loop.
 *
 * As uv_async_t, which before libuv 1.45 lets the loop spin and yield until the waking thread has left its call. On a
 * busy machine the loop has just taken that thread's processor, so that each hand-over costs some 25 µs more. */
#ifndef ENFILADE_BASE_WAKEUP_H
#define ENFILADE_BASE_WAKEUP_H

#include "common/base/err.h"
#include <stdatomic.h>
#include <uv.h>

struct wakeup {
    uv_poll_t handle; /* keeps the loop alive until the owner gives it to uv_close; data is the owner's */
    int fd;
    atomic_bool is_pending;
    void (*woken)(struct wakeup *w);
};

/* woken: on the loop, at least once after each wakeup_send; several may share one call. ERR_NOMEM. */
MUST_CHECK int wakeup_init(struct wakeup *w, uv_loop_t *loop, void (*woken)(struct wakeup *w));
void wakeup_send(struct wakeup *w); /* any thread, until wakeup_done */
void wakeup_done(struct wakeup *w); /* when the handle is closed, and no thread sends any more */

#endif
