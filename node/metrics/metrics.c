/* metrics: the handlers of the three paths. */
#include "node/metrics/metrics.h"
#include "node/metrics/prometheus.h"
#include "node/metrics/readiness.h"

static enum http_code get_metrics(struct metrics *m, struct buf *body)
{
    const struct clock *c = &m->sources.node->clock;
    if (clock_monotonic_ms(c) >= m->page_until_ms) {
        buf_done(&m->page);
        buf_init(&m->page, HTTP_BODY_MAX);
        if (prometheus_write(&m->sources, &m->page) != 0)
            return HTTP_UNAVAILABLE;
        m->page_until_ms = clock_monotonic_ms(c) + METRICS_KEEP_MS;
    }

    buf_put(body, buf_view(&m->page));
    return HTTP_OK;
}

static enum http_code get_livez(struct buf *body)
{
    buf_str(body, "ok\n");
    return HTTP_OK;
}

static enum http_code get_readyz(const struct metrics *m, struct buf *body)
{
    struct err why = {.code = 0};
    int rc = readiness_check(&m->sources, &why);
    if (rc == 0)
        return get_livez(body);

    buf_printf(body, "%s: %s\n", err_name(rc), why.text);
    return HTTP_UNAVAILABLE;
}

static enum http_code on_get(void *arg, struct bytes path, struct buf *body)
{
    if (bytes_is(path, "/metrics"))
        return get_metrics(arg, body);
    if (bytes_is(path, "/readyz"))
        return get_readyz(arg, body);
    if (bytes_is(path, "/livez"))
        return get_livez(body);

    buf_str(body, "not found; use /metrics, /livez or /readyz\n");
    return HTTP_NOT_FOUND;
}

int metrics_start(struct metrics *m, uv_loop_t *loop, const struct metrics_sources *w, struct err *err)
{
    const struct http_handlers handlers = {
        .get = on_get, .content_type = "text/plain; version=0.0.4; charset=utf-8", .arg = m};
    m->sources = *w;

    int rc = http_server_start(loop, w->node->config->metrics_listen, &handlers, &m->http, err);
    if (rc != 0)
        return err_wrap(err, rc, "field metrics_listen");
    return 0;
}

void metrics_stop(struct metrics *m)
{
    if (m->http != NULL)
        http_server_stop(m->http);
    m->http = NULL;
    buf_done(&m->page);
}
