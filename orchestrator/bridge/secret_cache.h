/* secret_cache: opens secrets with libenfilade when they are first needed, and keeps each result for a bounded time.
 *
 * Everything runs on the thread of a libuv loop. However many callers want a secret, one walk runs for it. A
 * value is dropped early if version_watch finds it outdated. `get` refuses a key while its copy that decrypts is
 * missing. */
#ifndef ENFILADE_BRIDGE_SECRET_CACHE_H
#define ENFILADE_BRIDGE_SECRET_CACHE_H

#include "common/documents/secret_name.h"
#include "orchestrator/bridge/polled_request.h"
#include "orchestrator/bridge/secret_source.h"

#define SECRET_CACHE_MAX 256u /* names; beyond it, failures are evicted before values, the first to expire first */

struct secret_cache_options {
    uint64_t hold_ms;        /* how long a value is kept after its walk; using it does not extend that */
    uint64_t refresh_ms;     /* a value that is used at this age is opened again in the background; 0: never */
    uint64_t retry_after_ms; /* how long a failure is kept */
    uint64_t wait_ms;        /* how long walks are repeated while the nodes are unavailable */
    const char *reason;      /* for approvers; may be NULL */
    /* During this call the source has the walk's result, even if the times above are 0. It is also called when
     * an outdated value has been dropped, or walks have been cancelled. Every waiting caller must then ask again. */
    void (*on_walk_ended)(void *arg, const char *name);
    void (*on_retrying)(void *arg); /* a walk has failed, and will be repeated */
    /* Writes the label that the log and errors show for a secret whose envelope was not found. */
    void (*label)(void *arg, const char *name, char ret_label[SECRET_NAME_MAX + 1]);
    void *arg;
};

struct secret_cache;

/* e is borrowed. ERR_NOMEM. */
MUST_CHECK int secret_cache_start(uv_loop_t *loop, struct enf *e, const struct secret_cache_options *options,
                                  struct secret_cache **ret);
struct secret_source secret_cache_source(struct secret_cache *c);
/* Wipes all values, forgets all failures and cancels all walks, so that no later result rests on an earlier check. */
void secret_cache_clear(struct secret_cache *c);
/* Also cancels the walks. The loop frees c, and must do so before e is closed. */
void secret_cache_stop(struct secret_cache *c);

#endif
