/* loop: the private loop of a blocking call: run until something is so or time is up, and ended in bounded time.
 *
 * Times are monotonic milliseconds, as loop_now_ms gives them. */
#ifndef ENFILADE_ORCHESTRATOR_LOOP_H
#define ENFILADE_ORCHESTRATOR_LOOP_H

#include "common/base/err.h"
#include <stdbool.h>
#include <stdint.h>

#define LOOP_FOR_EVER UINT64_MAX

typedef struct uv_loop_s uv_loop_t;
struct loop_wakeup;

MUST_CHECK int loop_new(uv_loop_t **ret); /* ERR_NOMEM */
uint64_t loop_now_ms(uv_loop_t *loop);
/* Any thread: every wait of the call under way ends at once, and every later one until loop_resume. */
void loop_cancel(uv_loop_t *loop);
bool loop_is_cancelled(uv_loop_t *loop);
void loop_resume(uv_loop_t *loop);
/* While *busy; false when that lasted until until_ms, or was cancelled. */
MUST_CHECK bool loop_run_while(uv_loop_t *loop, const bool *busy, uint64_t until_ms);
void loop_pause(uv_loop_t *loop, unsigned ms); /* whatever comes meanwhile is served */
/* Serves what is on its way to its end. Connections that still have something to send after patience_ms are cut: the
 * peer does not read. NULL is fine. */
void loop_free(uv_loop_t *loop, unsigned patience_ms);

/* Any thread may ring: `rung` is then called on the loop's, once for several rings. It keeps the loop waiting, until
 * bell_free: from then on nobody may ring. */
MUST_CHECK int loop_wakeup_new(uv_loop_t *loop, void (*rung)(void *arg), void *arg,
                               struct loop_wakeup **ret); /* ERR_NOMEM */
void loop_wakeup_send(void *bell);
void loop_wakeup_free(struct loop_wakeup *b); /* NULL is fine */

#endif
