/* loop: the private event loop of a blocking call. Every wait on it has a deadline and can be cancelled.
 *
 * Times are monotonic milliseconds, as loop_now_ms returns them. */
#ifndef ENFILADE_ORCHESTRATOR_LOOP_H
#define ENFILADE_ORCHESTRATOR_LOOP_H

#include "common/base/err.h"
#include <stdint.h>

#define LOOP_FOR_EVER UINT64_MAX

typedef struct uv_loop_s uv_loop_t;
struct loop_wakeup;

MUST_CHECK int loop_new(uv_loop_t **ret); /* ERR_NOMEM */
uint64_t loop_now_ms(uv_loop_t *loop);
/* May be called from any thread. The current wait ends at once, and so does every later one until loop_resume. */
void loop_cancel(uv_loop_t *loop);
bool loop_is_cancelled(uv_loop_t *loop);
void loop_resume(uv_loop_t *loop);
/* Runs the loop while *busy is true. Returns false if it is still true at until_ms, or if the wait was cancelled. */
MUST_CHECK bool loop_run_while(uv_loop_t *loop, const bool *busy, uint64_t until_ms);
void loop_pause(uv_loop_t *loop, unsigned ms); /* handles events in the meantime */
/* Lets pending work finish, and frees the loop. Connections that still have data to send after timeout_ms are shut
 * down, because their peer is not reading. NULL is fine. */
void loop_free(uv_loop_t *loop, unsigned timeout_ms);

/* Any thread may call loop_wakeup_send, and on_wakeup then runs on the loop's thread. Several sends may result in
 * one call. A wakeup keeps the loop alive until loop_wakeup_free, after which it must not be sent. */
MUST_CHECK int loop_wakeup_new(uv_loop_t *loop, void (*on_wakeup)(void *arg), void *arg,
                               struct loop_wakeup **ret); /* ERR_NOMEM */
void loop_wakeup_send(void *wakeup);
void loop_wakeup_free(struct loop_wakeup *b); /* NULL is fine */

#endif
