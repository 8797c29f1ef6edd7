/* node_probe: connects without a client certificate and disconnects after the handshake. */
#include "orchestrator/admin/remote/node_probe.h"
#include "common/base/minmax.h"
#include "common/dial/dial.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/client/remote/own_address.h"
#include <signal.h>
#include <stdlib.h>

#define CLOSE_MS 200u

struct probe_round {
    size_t awaited;
    bool is_busy;
};

struct asked {
    struct probe_round *probes;
    struct node_probe *result;
    struct dial *dial;
};

static void disconnect(struct asked *a)
{
    dial_close(a->dial);
    a->dial = NULL;
    a->probes->is_busy = --a->probes->awaited > 0;
}

static void on_ready(void *arg, struct conn *, const struct tls_peer *)
{
    struct asked *a = arg;
    a->result->has_answered = true;
    a->result->is_silent = false;
    disconnect(a);
}

static void on_close(void *arg, const struct err *why)
{
    struct asked *a = arg;
    if (why != NULL && why->code == ERR_VERSION)
        a->result->too_old = *why;
    a->result->clocks_differ = why != NULL && why->code == ERR_CLOCK;
    a->result->has_no_address = dial_has_no_address(a->dial);
    a->result->is_silent = why != NULL && (why->code == ERR_UNAVAILABLE || why->code == ERR_DEADLINE);
    disconnect(a);
}

/* No message arrives, because the connection is closed as soon as it is ready. */
static const struct dial_events events = {.on_ready = on_ready, .on_close = on_close};

static void ask(uv_loop_t *loop, const struct client_config *config, struct http_proxy *proxy, struct asked *a)
{
    const struct roster_node *node = a->result->node;
    const struct bytes identity = BYTES(node->identity.der, node->identity.len);
    const struct tls_settings settings = {.anonymous = true, .anchors = &identity, .anchor_count = 1};
    char nearby[ADDRESS_TEXT_MAX];
    own_address_find(config, node->name, nearby);
    const struct dial_target to = {.node = node, .address = a->result->address, .nearby = nearby, .proxy = proxy};
    struct tls_context *tls = NULL;
    if (tls_context_new(&settings, &tls, NULL) == 0 && dial_start(loop, tls, &to, &events, a, &a->dial, NULL) == 0)
        a->probes->is_busy = ++a->probes->awaited > 0;
    tls_context_unref(tls);
}

int node_probe_run(const struct client_config *config, struct node_probe *nodes, size_t count, uint64_t limit_ms,
                   struct err *err)
{
    struct probe_round probes = {.awaited = 0};
    uv_loop_t *loop = NULL;
    struct asked *all = alloc_zeroed(count + 1, sizeof(*all));
    struct http_proxy *environment = NULL;
    if ((config == NULL && http_proxy_new(NULL, &environment, err) != 0) || loop_new(&loop) != 0) {
        http_proxy_free(environment);
        free(all);
        return err_nomem(err);
    }

    (void)signal(SIGPIPE, SIG_IGN); /* nodes disconnect a client that has no certificate */
    for (size_t i = 0; i < count; i++) {
        all[i] = (struct asked){.probes = &probes, .result = &nodes[i]};
        nodes[i].has_answered = false;
        nodes[i].too_old.code = 0;
        nodes[i].clocks_differ = nodes[i].has_no_address = false;
        nodes[i].is_silent = true;
        if (nodes[i].node != NULL)
            ask(loop, config, config != NULL ? config->proxy : environment, &all[i]);
    }

    const uint64_t until_ms = loop_now_ms(loop) + limit_ms;
    for (uint64_t lookup_ms = 0;
         probes.is_busy && !loop_is_cancelled(loop) && loop_now_ms(loop) < until_ms + lookup_ms;) {
        (void)!loop_run_while(loop, &probes.is_busy, until_ms + lookup_ms);
        for (size_t i = 0; i < count; i++)
            lookup_ms = max_u64(lookup_ms, dial_lookup_ms(all[i].dial));
    }

    for (size_t i = 0; i < count; i++)
        dial_close(all[i].dial);

    loop_free(loop, CLOSE_MS);
    http_proxy_free(environment);
    free(all);
    return 0;
}
