/* secret_cache: one entry for each name, and a second one while a value is refreshed.
 *
 *                       ┌──key that encrypts──► confirming ──┐
 *                       │                                    ▼
 *     free ──get──► walking ──other value, or final failure──► ended ──its time is over, or it is outdated──► free
 *                    ▲   │ temporary failure
 *                    │   ▼
 *                   pausing
 *
 * Times come from a clock that runs while the machine is suspended. */
#include "orchestrator/bridge/secret_cache.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/documents/secret_kind.h"
#include "orchestrator/bridge/version_watch.h"
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define TICK_MS 1000u

enum entry_state { ENTRY_FREE, ENTRY_WALKING, ENTRY_PAUSING, ENTRY_CONFIRMING, ENTRY_ENDED };

struct entry {
    struct secret_cache *cache;
    enum entry_state state;
    char name[SECRET_NAME_MAX + 1];
    uint64_t began_ms, until_ms; /* until_ms ends the states pausing and ended */
    uint64_t refresh_ms;         /* from then on, using the value starts another walk */
    struct polled_request *walk;
    struct version_watch watch; /* zeroed unless there is a value */
    struct enf_secret *value;
    struct err failure;
    char label[SECRET_NAME_MAX + 1]; /* stands for the name in messages about the failure */
};

struct secret_cache {
    uv_timer_t timer;
    struct enf *e;
    struct secret_cache_options options;
    struct entry entries[SECRET_CACHE_MAX];
    struct version_round round;
};
_Static_assert(SECRET_CACHE_MAX == VERSION_WATCH_MAX, "each entry has one watch");

/* ---- failures */

static bool is_name_character(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '-' || c == '/';
}

/* Appends the text, with the label wherever the name is a whole word. */
static void put_with_label(const struct entry *n, const char *text, struct buf *out)
{
    const size_t name_len = strlen(n->name);
    for (const char *at = text; *at != '\0';) {
        const bool begins_word = at == text || !is_name_character(at[-1]);
        const bool is_name = begins_word && strncmp(at, n->name, name_len) == 0 && !is_name_character(at[name_len]);
        buf_put(out, is_name ? bytes_str(n->label) : BYTES(at, 1));
        at += is_name ? name_len : 1;
    }
}

/* Returns the code. Only an envelope shows that the name is not a value which the user gave by mistake. */
static int set_failure(struct entry *n, int code, const char *text, bool has_envelope)
{
    const struct secret_cache_options *o = &n->cache->options;
    if (has_envelope)
        memcpy(n->label, n->name, sizeof(n->label));
    else
        o->label(o->arg, n->name, n->label);

    CLEANUP(buf_done) struct buf shown = {.max = (size_t)4 * ERR_TEXT_MAX};
    put_with_label(n, text, &shown);
    const char *labelled = buf_cstr(&shown);
    (void)err_set(&n->failure, code, "%s", labelled != NULL ? labelled : err_name(code));
    return code;
}

/* ---- walks */

static void entry_clear(struct entry *n)
{
    polled_request_close(n->walk);
    version_watch_stop(&n->watch);
    enf_secret_free(n->value);
    *n = (struct entry){.cache = n->cache};
}

static struct secret_value value_of(const struct entry *n)
{
    if (n == NULL || n->value == NULL)
        return (struct secret_value){0};

    return (struct secret_value){.data = BYTES(enf_secret_data(n->value), enf_secret_len(n->value)),
                                 .version = enf_secret_generation(n->value),
                                 .origin = enf_secret_origin(n->value),
                                 .issued_s = enf_secret_issued_s(n->value)};
}

static uint64_t hold_ms(const struct entry *n)
{
    int64_t valid_ms = enf_secret_expires_s(n->value) * 1000 - (int64_t)clock_system_now_ms();
    if (valid_ms <= 0)
        return 0;
    return min_u64((uint64_t)valid_ms, n->cache->options.hold_ms);
}

/* Finds the entry of this name that has a result, or the one that has none yet. */
static struct entry *find(struct secret_cache *c, const char *name, bool has_ended)
{
    for (struct entry *n = c->entries; n < c->entries + SECRET_CACHE_MAX; n++) {
        if (n->state == ENTRY_FREE || (n->state == ENTRY_ENDED) != has_ended || !str_equal(n->name, name))
            continue;
        if (!has_ended || clock_system_monotonic_ms() < n->until_ms)
            return n;
        entry_clear(n);
    }
    return NULL;
}

/* An outage, a used-up quota or an approver who is away says nothing against the value that is held. */
static bool is_refusal(int code)
{
    if (code == ERR_APPROVALS || code == ERR_NONCE)
        return false;
    return code == ERR_NOT_FOUND || (err_exit(code) == EXIT_DENIED && err_advice(code) == ADVICE_NEVER);
}

/* The entry has its value or its failure. */
static void finish(struct entry *n)
{
    const struct secret_cache_options *o = &n->cache->options;
    struct entry *held = find(n->cache, n->name, true);
    uint64_t keep_ms = n->value != NULL ? hold_ms(n) : o->retry_after_ms;

    if (held != NULL && n->value == NULL && !is_refusal(n->failure.code)) {
        const uint64_t now_ms = clock_system_monotonic_ms();
        log_warn("could not refresh '%s', which stays in memory for %" PRIu64 " more seconds: %s", n->name,
                 held->until_ms > now_ms ? (held->until_ms - now_ms) / 1000 : 0, n->failure.text);
        held->refresh_ms = now_ms + o->retry_after_ms;
        entry_clear(n);
        return;
    }

    if (held != NULL)
        entry_clear(held);
    if (n->value != NULL)
        log_info("opened '%s', version %" PRIu64, n->name, enf_secret_generation(n->value));
    else
        log_warn("could not open '%s': %s", n->label, n->failure.text);

    /* The entry cannot expire while the waiting callers take its result. Its own time begins after that. */
    n->state = ENTRY_ENDED;
    n->until_ms = UINT64_MAX;
    n->refresh_ms = n->value != NULL && o->refresh_ms > 0 ? clock_system_monotonic_ms() + o->refresh_ms : UINT64_MAX;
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
    uint64_t pause_ms = max_u64(spent_ms, result->retry_after_ms);
    uint64_t wait_ms = n->cache->options.wait_ms;
    bool is_denial = result->code == ERR_QUOTA || result->code == ERR_TIME || result->code == ERR_EXPIRED;

    if (result->retry == 0 || is_denial || spent_ms + result->retry_after_ms >= wait_ms)
        return false;
    n->until_ms = spent_ms + pause_ms < wait_ms ? now_ms + pause_ms : n->began_ms + wait_ms;
    return true;
}

static void on_watched(void *arg)
{
    struct entry *n = arg;
    const struct secret_cache_options *o = &n->cache->options;
    char name[SECRET_NAME_MAX + 1];
    if (n->state == ENTRY_CONFIRMING) {
        finish(n);
    } else if (n->watch.is_outdated) {
        memcpy(name, n->name, sizeof(name));
        entry_clear(n);
        o->on_walk_ended(o->arg, name);
    }
}

/* Returns true if the value is a key that must be confirmed before its first use. */
static bool start_watch(struct entry *n)
{
    n->watch = (struct version_watch){.loop = n->cache->timer.loop,
                                      .e = n->cache->e,
                                      .name = n->name,
                                      .version = enf_secret_generation(n->value),
                                      .on_round_ended = on_watched,
                                      .arg = n};

    char full_name[SECRET_NAME_MAX + 1];
    const bool is_key = secret_kind_read_value(value_of(n).data, full_name);
    if (is_key && !str_equal(full_name, n->name))
        memcpy(n->watch.decrypting_name, full_name, sizeof(full_name));

    const struct entry *held = find(n->cache, n->name, true);
    if (held != NULL && bytes_equal(value_of(held).data, value_of(n).data)) { /* what is known of a key still holds */
        n->watch.has_seen_copy = held->watch.has_seen_copy;
        n->watch.refusal = held->watch.refusal;
    }
    return version_watch_start(&n->watch);
}

static void on_walked(void *arg, struct enf_request *request)
{
    struct entry *n = arg;
    const struct enf_result *result = enf_result_of(request);
    const int rc = result->code;
    n->value = enf_take_secret(request);
    if (rc != 0)
        set_failure(n, rc, result->text, result->generation > 0);
    if (rc != 0 && result->denial_id[0] != '\0')
        (void)err_wrap(&n->failure, rc, "denial %s at %s", result->denial_id, result->node);

    bool is_pausing = rc != 0 && should_pause(n, result);
    polled_request_close(n->walk);
    n->walk = NULL;

    if (is_pausing) {
        log_info("'%s' is not available yet: %s", n->label, n->failure.text);
        n->state = ENTRY_PAUSING;
        n->cache->options.on_retrying(n->cache->options.arg);
        return;
    }

    const bool needs_confirming = n->value != NULL && start_watch(n);
    if (needs_confirming)
        n->state = ENTRY_CONFIRMING;
    else
        finish(n);
}

/* After an error, the entry has it as its failure. */
static int start_walk(struct entry *n)
{
    const char *reason = n->cache->options.reason;
    struct enf_request *request = NULL;
    int rc = enf_request_unseal(n->cache->e, n->name, &request);
    if (rc != 0)
        return set_failure(n, rc, enf_error(NULL), false);
    if (reason != NULL)
        (void)enf_set_reason(request, reason);

    struct err why = {0};
    rc = polled_request_start(n->cache->timer.loop, request, on_walked, n, &n->walk, &why);
    if (rc != 0)
        return set_failure(n, rc, why.text, false);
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

    version_watch_tick(&c->round);
}

/* ---- the source */

static bool is_dropped_before(const struct entry *a, const struct entry *b)
{
    return (a->value == NULL) != (b->value == NULL) ? a->value == NULL : a->until_ms < b->until_ms;
}

static struct entry *find_free(struct secret_cache *c)
{
    for (struct entry *n = c->entries; n < c->entries + SECRET_CACHE_MAX; n++)
        if (n->state == ENTRY_FREE)
            return n;
    return NULL;
}

static struct entry *make_room(struct secret_cache *c)
{
    struct entry *first = find_free(c);
    if (first != NULL)
        return first;

    for (struct entry *n = c->entries; n < c->entries + SECRET_CACHE_MAX; n++) {
        bool is_in_use = n->state != ENTRY_ENDED || n->until_ms == UINT64_MAX;
        if (!is_in_use && (first == NULL || is_dropped_before(n, first)))
            first = n;
    }

    if (first != NULL)
        entry_clear(first);
    return first;
}

/* Starts a walk in a free entry, which may be NULL. Returns SECRET_PENDING, or an error and leaves the entry free. */
static int open_into(struct entry *n, const char *name, struct err *err)
{
    if (n == NULL)
        return err_set(err, ERR_BUSY, "too many secrets are being opened: try again");

    WORDS_COPY(n->name, name);
    n->began_ms = clock_system_monotonic_ms();
    const int rc = start_walk(n);
    if (rc == 0)
        return SECRET_PENDING;

    (void)err_set(err, rc, "%s", n->failure.text);
    entry_clear(n);
    return rc;
}

static int get(void *arg, const char *name, struct secret_value *ret_value, struct err *err)
{
    struct entry *n = find(arg, name, true);
    if (n == NULL && find(arg, name, false) != NULL)
        return SECRET_PENDING;
    if (n == NULL)
        return open_into(make_room(arg), name, err);

    if (clock_system_monotonic_ms() >= n->refresh_ms && find(arg, name, false) == NULL)
        (void)open_into(find_free(arg), name, NULL); /* after an error, the next use tries again */

    if (n->value == NULL)
        return err_set(err, n->failure.code, "%s", n->failure.text);
    if (n->watch.refusal.code != 0)
        return err_set(err, n->watch.refusal.code, "%s", n->watch.refusal.text);

    *ret_value = value_of(n);
    return 0;
}

static struct secret_value peek(void *arg, const char *name)
{
    return value_of(find(arg, name, true));
}

static bool is_retrying(void *arg, const char *name)
{
    const struct entry *n = find(arg, name, false);
    return n != NULL && n->value == NULL && n->failure.code != 0;
}

struct secret_source secret_cache_source(struct secret_cache *c)
{
    return (struct secret_source){.get = get, .peek = peek, .is_retrying = is_retrying, .arg = c};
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
    for (size_t i = 0; i < SECRET_CACHE_MAX; i++) {
        c->entries[i].cache = c;
        c->round.watches[i] = &c->entries[i].watch;
    }

    (void)uv_timer_init(loop, &c->timer);
    c->timer.data = c;
    (void)uv_timer_start(&c->timer, on_tick, TICK_MS, TICK_MS);
    *ret = c;
    return 0;
}

void secret_cache_clear(struct secret_cache *c)
{
    char cancelled[SECRET_NAME_MAX + 1] = "";
    for (struct entry *n = c->entries; n < c->entries + SECRET_CACHE_MAX; n++) {
        if (n->state != ENTRY_FREE && n->state != ENTRY_ENDED)
            memcpy(cancelled, n->name, sizeof(cancelled));
        entry_clear(n);
    }

    /* One call makes all waiting callers ask again. It comes last, because they start new walks. */
    if (cancelled[0] != '\0')
        c->options.on_walk_ended(c->options.arg, cancelled);
}

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void secret_cache_stop(struct secret_cache *c)
{
    for (size_t i = 0; i < SECRET_CACHE_MAX; i++)
        entry_clear(&c->entries[i]);
    polled_request_close(c->round.request);
    uv_close((uv_handle_t *)&c->timer, on_timer_closed);
}
