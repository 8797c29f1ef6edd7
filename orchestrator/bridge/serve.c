/* serve: connects a server, its protocol and the cache on one event loop. */
#include "orchestrator/bridge/serve.h"
#include "common/base/log.h"
#include "common/base/notify.h"
#include "common/http/wiped_heap.h"
#include "orchestrator/bridge/grpc_server.h"
#include "orchestrator/bridge/kms_api.h"
#include "orchestrator/bridge/serve_options.h"
#include "orchestrator/bridge/vault_transit.h"
#include <jansson.h>
#include <uv.h>

#define WATCHDOG_MS 1000
#define SIGNAL_COUNT 3
#define PUBLIC_HOLD_MIN_MS 60000u

struct bridge {
    struct serve_options options;
    struct enf *e;
    uv_loop_t loop;
    uv_signal_t signals[SIGNAL_COUNT];
    uv_timer_t watchdog;
    struct secret_cache *cache;
    struct vault_api vault;
    struct http_server *http;
    struct kms_api kms;
    struct grpc_server *grpc;
    size_t reported_failure_count; /* of wiped_heap */
};

/* A question about health may start a walk. Callers without the token may ask it only if the result is kept for a
 * while, so that they cannot use up a quota. */
static bool needs_token(const struct bridge *b, const struct http_message *request)
{
    const struct secret_cache_options *o = &b->options.cache;
    const uint64_t kept_ms = o->refresh_ms > 0 ? o->refresh_ms : o->hold_ms;
    return !vault_api_is_public(request) || kept_ms < PUBLIC_HOLD_MIN_MS || o->retry_after_ms == 0;
}

static void on_request(void *arg, uint64_t request_id, const struct http_message *request, uint32_t uid)
{
    struct bridge *b = arg;
    struct callers *callers = &b->options.callers;
    struct vault_answer answer;
    struct err err = {0};

    int rc;
    if (needs_token(b, request))
        rc = callers_check(callers, uid, vault_api_token(request), &err);
    else
        rc = callers_check_user(callers, uid, &err);

    if (rc != 0)
        answer = vault_api_error(&err);
    else if (vault_api_answer(&b->vault, request, http_server_saved(b->http, request_id), &answer) == SECRET_PENDING)
        return;

    http_server_respond(b->http, request_id, answer.code, NULL, BYTES(answer.json.p, answer.json.len));
    wiped_heap_free(answer.json.p);
}

static void on_walk_ended(void *arg, const char *name)
{
    struct bridge *b = arg;
    if (b->options.is_kms) {
        kms_api_on_walk_ended(&b->kms, name);
        grpc_server_retry(b->grpc);
    } else {
        http_server_retry(b->http);
    }
}

static void on_retrying(void *arg)
{
    struct bridge *b = arg;
    if (!b->options.is_kms)
        http_server_retry(b->http);
}

static void label_secret(void *arg, const char *name, char ret_label[SECRET_NAME_MAX + 1])
{
    const struct bridge *b = arg;
    serve_options_label(&b->options, name, ret_label);
}

static void on_notice(void *, const struct enf_notice *notice)
{
    log_line(notice->severity == ENF_NOTE ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "%s", notice->text);
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct bridge *b = handle->data;
    if (number != SIGHUP) {
        uv_stop(&b->loop);
        return;
    }

    secret_cache_clear(b->cache);
    log_info("dropped all keys, secrets and failures from memory");
}

static void on_watchdog(uv_timer_t *timer)
{
    struct bridge *b = timer->data;
    if (b->reported_failure_count != wiped_heap_failure_count())
        log_warn("requests have failed because no locked memory was left: " WIPED_HEAP_FULL_ADVICE);
    b->reported_failure_count = wiped_heap_failure_count();
    notify_alive();
}

static int start_server(struct bridge *b, struct err *err)
{
    struct serve_options *o = &b->options;
    const struct http_handlers handlers = {.any = on_request,
                                           .request_max = VAULT_REQUEST_MAX,
                                           .content_type = "application/json",
                                           .before_refusal = "{\"errors\":[\"",
                                           .after_refusal = "\"]}",
                                           .arg = b};
    const struct grpc_service service = {.call = kms_api_call, .arg = &b->kms};

    o->cache.on_walk_ended = on_walk_ended;
    o->cache.on_retrying = on_retrying;
    o->cache.label = label_secret;
    o->cache.arg = b;
    if (secret_cache_start(&b->loop, b->e, &o->cache, &b->cache) != 0)
        return err_nomem(err);

    if (o->is_kms) {
        b->kms = (struct kms_api){.key = o->keys.at[0].name, .source = secret_cache_source(b->cache)};
        return grpc_server_start(&b->loop, o->address, &o->callers, &service, &b->grpc, err);
    }
    b->vault = (struct vault_api){
        .version = ENFILADE_VERSION, .keys = o->keys, .secrets = o->secrets, .source = secret_cache_source(b->cache)};
    return http_server_start(&b->loop, o->address, &handlers, &b->http, err);
}

static void close_loop(struct bridge *b)
{
    if (b->http != NULL)
        http_server_stop(b->http);
    if (b->grpc != NULL)
        grpc_server_stop(b->grpc);
    if (b->cache != NULL)
        secret_cache_stop(b->cache);

    for (size_t i = 0; i < SIGNAL_COUNT; i++)
        uv_close((uv_handle_t *)&b->signals[i], NULL);
    uv_close((uv_handle_t *)&b->watchdog, NULL);

    (void)uv_run(&b->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&b->loop);
}

static int run_loop(struct bridge *b, struct err *err)
{
    static const int numbers[SIGNAL_COUNT] = {SIGTERM, SIGINT, SIGHUP};
    if (uv_loop_init(&b->loop) != 0)
        return err_set(err, ERR_IO, "the event loop cannot be created; raise `ulimit -n`");

    for (size_t i = 0; i < SIGNAL_COUNT; i++) {
        (void)uv_signal_init(&b->loop, &b->signals[i]);
        b->signals[i].data = b;
        (void)uv_signal_start(&b->signals[i], on_signal, numbers[i]);
    }

    (void)uv_timer_init(&b->loop, &b->watchdog);
    b->watchdog.data = b;
    (void)uv_timer_start(&b->watchdog, on_watchdog, WATCHDOG_MS, WATCHDOG_MS);

    int rc = start_server(b, err);
    if (rc == 0) {
        log_info("ready on %s", b->options.address);
        notify_ready("serving");
        (void)uv_run(&b->loop, UV_RUN_DEFAULT);
        notify_stopping();
    }

    close_loop(b);
    return rc;
}

int serve(bool is_kms, int argc, char **argv, struct err *err)
{
    struct bridge b = {.options.is_kms = is_kms};
    TRY(serve_options_read(argc, argv, &b.options, err));
    log_setup("enfilade-bridge", b.options.json, LOG_LEVEL_INFO);
    json_set_alloc_funcs(wiped_heap_alloc, wiped_heap_free); /* for libenfilade's threads too */

    /* The library shares the secure heap with us, because two heaps would exceed the usual limit of locked memory. */
    int rc = enf_setup(ENF_ALLOW_SECURE_HEAP | (b.options.allows_swap ? ENF_ALLOW_SWAP : 0), 0);
    if (rc == 0)
        rc = enf_open(b.options.config, &b.e);
    if (rc != 0)
        return err_set(err, rc, "%s", enf_error(NULL));

    enf_observe_notices(b.e, on_notice, NULL);
    if (wiped_heap_lock(b.options.allows_swap) || b.options.allows_swap)
        rc = run_loop(&b, err);
    else
        rc = err_set(err, ERR_NOMEM,
                     "plaintexts could be swapped out: " WIPED_HEAP_ADVICE " to 8 MiB, or add --allow-swap");

    enf_close(b.e);
    return rc;
}
