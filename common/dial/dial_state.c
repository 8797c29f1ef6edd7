/* dial_state: creates, copies and frees the state of a dial. */
#include "common/dial/dial_inside.h"
#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

/* ---- the lookup of a name */

bool dial_is_resolving(const struct dial *d)
{
    return d != NULL && d->resolve != NULL;
}

bool dial_has_no_address(const struct dial *d)
{
    return d->connecting_ms == 0;
}

uint64_t dial_lookup_ms(const struct dial *d)
{
    if (d == NULL)
        return 0;
    return d->lookup_ms + (d->resolve != NULL ? uv_now(d->loop) - d->resolving_ms : 0);
}

/* ---- the timer */

static void on_wake_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void dial_stop_timer(struct dial *d)
{
    if (d->wake != NULL)
        uv_close((uv_handle_t *)&d->wake->timer, on_wake_closed);
    d->wake = NULL;
}

static void on_wake(uv_timer_t *timer)
{
    const struct wake *w = timer->data;
    dial_stop_timer(w->dial);
    w->on_time(w->dial);
}

bool dial_start_timer(struct dial *d, uint64_t ms, void (*on_time)(struct dial *d))
{
    dial_stop_timer(d);
    d->wake = malloc(sizeof(*d->wake));
    if (d->wake == NULL)
        return false;

    *d->wake = (struct wake){.timer.data = d->wake, .dial = d, .on_time = on_time};
    uv_update_time(d->loop);
    (void)uv_timer_init(d->loop, &d->wake->timer);
    (void)uv_timer_start(&d->wake->timer, on_wake, ms, 0);
    return true;
}

/* ---- the end */

void dial_stop_rival(struct dial *d)
{
    dial_stop_timer(d);
    dial_close(d->rival);
    d->rival = NULL;
}

void dial_free(struct dial *d)
{
    dial_stop_rival(d);
    tunnel_cancel(d->tunnel);
    resolve_free(d->resolve);
    tls_context_unref(d->tls);
    free(d->identity);
    free(d);
}

void dial_close(struct dial *d)
{
    if (d == NULL)
        return;
    if (d->conn == NULL) {
        dial_free(d);
        return;
    }

    d->orphan = true;
    dial_stop_rival(d);
    if (d->ready)
        conn_close(d->conn);
    else
        conn_abort(d->conn, ERR_CLOSED, "no longer needed");
}

/* ---- the target */

/* Parses a numeric source address, and leaves the port 0. */
static int parse_source(const char *source, struct sockaddr_storage *ret)
{
    memset(ret, 0, sizeof(*ret));
    struct sockaddr_in *v4 = (struct sockaddr_in *)ret;
    struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)ret;
    if (inet_pton(AF_INET, source, &v4->sin_addr) == 1) {
        v4->sin_family = AF_INET;
        return 0;
    }
    if (inet_pton(AF_INET6, source, &v6->sin6_addr) != 1)
        return ERR_FORMAT;
    v6->sin6_family = AF_INET6;
    return 0;
}

static int dial_fill(struct dial *d, const struct dial_target *to, struct err *err)
{
    WORDS_COPY(d->name, to->node->name);
    d->identity = malloc(to->node->identity.len + 1);
    if (d->identity == NULL)
        return err_nomem(err);
    if (to->node->identity.len > 0)
        memcpy(d->identity, to->node->identity.der, to->node->identity.len);
    d->peer = to->peer;
    d->proxy = to->pool != NULL ? to->pool->proxy : to->proxy;
    d->identity_len = to->node->identity.len;

    if (to->address != NULL && to->address[0] != '\0') {
        words_copy(d->addresses[d->address_count++], sizeof(d->addresses[0]), to->address);
    } else {
        if (to->nearby != NULL && to->nearby[0] != '\0' && !str_equal(to->nearby, to->node->addresses[0]))
            words_copy(d->addresses[d->address_count++], sizeof(d->addresses[0]), to->nearby);
        for (size_t i = 0; i < to->node->address_count && d->address_count < ADDRESSES_MAX; i++)
            words_copy(d->addresses[d->address_count++], sizeof(d->addresses[0]), to->node->addresses[i]);
    }

    d->has_from = to->source != NULL && to->source[0] != '\0';
    if (d->has_from && parse_source(to->source, &d->from) != 0)
        return err_set(err, ERR_FORMAT, "source address '%s' is not a numeric address", to->source);
    return 0;
}

int dial_new(uv_loop_t *loop, struct tls_context *tls, const struct dial_target *to, struct dial **ret, struct err *err)
{
    struct dial *d = calloc(1, sizeof(*d));
    if (d == NULL)
        return err_nomem(err);

    d->loop = loop;
    d->tls = tls_context_ref(tls);
    d->pool = to->pool;
    int rc = dial_fill(d, to, err);
    if (rc != 0)
        dial_free(d);
    else
        *ret = d;
    return rc;
}

struct dial *dial_copy_target(const struct dial *d)
{
    struct dial *copy = malloc(sizeof(*copy));
    uint8_t *identity = malloc(d->identity_len + 1);
    if (copy == NULL || identity == NULL) {
        free(copy);
        free(identity);
        return NULL;
    }

    *copy = (struct dial){.loop = d->loop,
                          .tls = tls_context_ref(d->tls),
                          .identity = identity,
                          .identity_len = d->identity_len,
                          .peer = d->peer,
                          .address_count = d->address_count,
                          .from = d->from,
                          .has_from = d->has_from,
                          .pool = d->pool,
                          .proxy = d->proxy};
    memcpy(identity, d->identity, d->identity_len);
    memcpy(copy->name, d->name, sizeof(copy->name));
    memcpy(copy->addresses, d->addresses, sizeof(copy->addresses));
    return copy;
}
