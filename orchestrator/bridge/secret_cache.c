/* secret_cache: one entry for each name.
 *
 *     free ──get──► walking ──value, or final failure──► ended ──its time is over──► free
 *                    ▲   │ temporary failure
 *                    │   ▼
 *                   pausing
 *
 * Times come from a clock that runs while the machine is suspended. */
#include "orchestrator/bridge/secret_cache.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/documents/secret_name.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define TICK_MS 1000u

enum entry_state { ENTRY_FREE, ENTRY_WALKING, ENTRY_PAUSING, ENTRY_ENDED };

struct walk {
    uv_poll_t poll;
    struct enf_request *request;
};

struct entry {
    struct secret_cache *cache;
    enum entry_state state;
    char name[SECRET_NAME_MAX + 1];
    uint64_t began_ms, until_ms; /* until_ms ends the states pausing and ended */
    struct walk *walk;
    struct enf_secret *value;
    struct err failure;
};

struct secret_cache {
    uv_timer_t timer;
    struct enf *e;
    struct secret_cache_options options;
    struct entry entries[SECRET_CACHE_MAX];
};

/* ---- walks */

static void on_walk_closed(uv_handle_t *handle)
{
    struct walk *w = (struct walk *)handle;
    enf_request_free(w->request);
    free(w);
}

static void close_walk(struct entry *n)
{
    if (n->walk != NULL)
        uv_close((uv_handle_t *)&n->walk->poll, on_walk_closed);
    n->walk = NULL;
}

static void entry_clear(struct entry *n)
{
    close_walk(n);
    enf_secret_free(n->value);
    *n = (struct entry){.cache = n->cache};
}

static uint64_t hold_ms(const struct entry *n)
{
    int64_t valid_ms = enf_secret_expires_s(n->value) * 1000 - (int64_t)clock_system_now_ms();
    if (valid_ms <= 0)
        return 0;
    return (uint64_t)valid_ms < n->cache->options.hold_ms ? (uint64_t)valid_ms : n->cache->options.hold_ms;
}

/* The entry has its value or its failure. */
static void finish(struct entry *n)
{
    const struct secret_cache_options *o = &n->cache->options;
    uint64_t keep_ms = n->value != NULL ? hold_ms(n) : o->retry_after_ms;
    if (n->value != NULL)
        log_info("opened '%s', version %" PRIu64, n->name, enf_secret_generation(n->value));
    else
        log_warn("could not open '%s': %s", n->name, n->failure.text);
    n->state = ENTRY_ENDED;
    n->until_ms = UINT64_MAX;
    o->on_walk_ended(o->arg, n->name);
    n->until_ms = clock_system_monotonic_ms() + keep_ms;
    if (keep_ms == 0)
        entry_clear(n);
}

/* enf_set_wait would also wait for quotas and time windows, but callers should learn of a denial at once. The pauses
 * double, because each attempt may use up quota at the first stages. */
static bool should_pause(struct entry *n, const struct enf_result *result)
{
    uint64_t now_ms = clock_system_monotonic_ms(), spent_ms = now_ms - n->began_ms;
    uint64_t pause_ms = spent_ms > result->retry_after_ms ? spent_ms : result->retry_after_ms;
    uint64_t wait_ms = n->cache->options.wait_ms;
    bool is_denial = result->code == ERR_QUOTA || result->code == ERR_TIME || result->code == ERR_EXPIRED;
    if (result->retry == 0 || is_denial || spent_ms + result->retry_after_ms >= wait_ms)
        return false;
    n->until_ms = spent_ms + pause_ms < wait_ms ? now_ms + pause_ms : n->began_ms + wait_ms;
    return true;
}

static void on_walk_event(uv_poll_t *poll, int status, int events)
{
    struct entry *n = poll->data;
    (void)status;
    (void)events;
    int rc = enf_step(n->walk->request);
    if (rc == ENF_PENDING)
        return;
    const struct enf_result *result = enf_result_of(n->walk->request);
    n->value = enf_take_secret(n->walk->request);
    if (rc != 0)
        (void)err_set(&n->failure, rc, "%s", result->text);
    if (rc != 0 && result->denial_id[0] != '\0')
        (void)err_wrap(&n->failure, rc, "denial %s at %s", result->denial_id, result->node);
    bool is_pausing = rc != 0 && should_pause(n, result);
    close_walk(n);
    if (is_pausing) {
        log_info("'%s' is not available yet: %s", n->name, n->failure.text);
        n->state = ENTRY_PAUSING;
    } else {
        finish(n);
    }
}

static int begin_request(struct entry *n, struct walk *w)
{
    const char *reason = n->cache->options.reason;
    int rc = enf_request_unseal(n->cache->e, n->name, &w->request);
    if (rc != 0)
        return err_set(&n->failure, rc, "%s", enf_error(NULL));
    if (reason != NULL)
        (void)enf_set_reason(w->request, reason);
    rc = enf_start(w->request);
    if (rc != ENF_PENDING)
        return err_set(&n->failure, rc != 0 ? rc : ERR_INTERNAL, "%s", enf_result_of(w->request)->text);
    if (uv_poll_init(n->cache->timer.loop, &w->poll, enf_fd(w->request)) != 0)
        return err_set(&n->failure, ERR_IO, "the event loop cannot watch another descriptor");
    return 0;
}

/* After an error, the entry has it as its failure. */
static int start_walk(struct entry *n)
{
    struct walk *w = calloc(1, sizeof(*w));
    if (w == NULL)
        return err_set(&n->failure, ERR_NOMEM, "out of memory");
    int rc = begin_request(n, w);
    if (rc != 0) {
        enf_request_free(w->request);
        free(w);
        return rc;
    }
    w->poll.data = n;
    (void)uv_poll_start(&w->poll, UV_READABLE, on_walk_event);
    n->walk = w;
    n->state = ENTRY_WALKING;
    return 0;
}

static void on_tick(uv_timer_t *timer)
{
    struct secret_cache *c = timer->data;
    uint64_t now_ms = clock_system_monotonic_ms();
    for (struct entry *n = c->entries; n < c->entries + SECRET_CACHE_MAX; n++)
        if (n->state == ENTRY_ENDED && now_ms >= n->until_ms)
            entry_clear(n);
        else if (n->state == ENTRY_PAUSING && now_ms >= n->until_ms && start_walk(n) != 0)
            finish(n);
}

/* ---- the source */

static struct entry *find(struct secret_cache *c, const char *name)
{
    for (struct entry *n = c->entries; n < c->entries + SECRET_CACHE_MAX; n++) {
        if (n->state == ENTRY_FREE || strcmp(n->name, name) != 0)
            continue;
        if (n->state != ENTRY_ENDED || clock_system_monotonic_ms() < n->until_ms)
            return n;
        entry_clear(n);
    }
    return NULL;
}

static bool is_dropped_before(const struct entry *a, const struct entry *b)
{
    return (a->value == NULL) != (b->value == NULL) ? a->value == NULL : a->until_ms < b->until_ms;
}

static struct entry *make_room(struct secret_cache *c)
{
    struct entry *first = NULL;
    for (struct entry *n = c->entries; n < c->entries + SECRET_CACHE_MAX; n++) {
        if (n->state == ENTRY_FREE)
            return n;
        bool is_in_use = n->state != ENTRY_ENDED || n->until_ms == UINT64_MAX;
        if (!is_in_use && (first == NULL || is_dropped_before(n, first)))
            first = n;
    }
    if (first != NULL)
        entry_clear(first);
    return first;
}

static struct bytes value_of(const struct entry *n)
{
    return n != NULL && n->value != NULL ? BYTES(enf_secret_data(n->value), enf_secret_len(n->value)) : BYTES_NONE;
}

static int get(void *arg, const char *name, struct bytes *ret_value, struct err *err)
{
    struct entry *n = find(arg, name);
    if (n == NULL) {
        n = make_room(arg);
        if (n == NULL)
            return err_set(err, ERR_BUSY, "too many secrets are being opened: try again");
        (void)snprintf(n->name, sizeof(n->name), "%s", name);
        n->began_ms = clock_system_monotonic_ms();
        if (start_walk(n) != 0) /* the entry stays free */
            return err_set(err, n->failure.code, "%s", n->failure.text);
    }
    if (n->state != ENTRY_ENDED)
        return SECRET_PENDING;
    if (n->value == NULL)
        return err_set(err, n->failure.code, "%s", n->failure.text);
    *ret_value = value_of(n);
    return 0;
}

static struct bytes peek(void *arg, const char *name)
{
    return value_of(find(arg, name));
}

struct secret_source secret_cache_source(struct secret_cache *c)
{
    return (struct secret_source){.get = get, .peek = peek, .arg = c};
}

/* ---- the cache */

int secret_cache_start(uv_loop_t *loop, struct enf *e, const struct secret_cache_options *options,
                       struct secret_cache **ret)
{
    struct secret_cache *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return ERR_NOMEM;
    c->e = e;
    c->options = *options;
    for (size_t i = 0; i < SECRET_CACHE_MAX; i++)
        c->entries[i].cache = c;
    (void)uv_timer_init(loop, &c->timer);
    c->timer.data = c;
    (void)uv_timer_start(&c->timer, on_tick, TICK_MS, TICK_MS);
    *ret = c;
    return 0;
}

void secret_cache_clear(struct secret_cache *c)
{
    for (size_t i = 0; i < SECRET_CACHE_MAX; i++)
        if (c->entries[i].state == ENTRY_ENDED)
            entry_clear(&c->entries[i]);
}

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void secret_cache_stop(struct secret_cache *c)
{
    for (size_t i = 0; i < SECRET_CACHE_MAX; i++)
        entry_clear(&c->entries[i]);
    uv_close((uv_handle_t *)&c->timer, on_timer_closed);
}
