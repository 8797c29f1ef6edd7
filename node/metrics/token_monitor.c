/* token_monitor: sends one request for the token's public keys at a time. */
#include "node/metrics/token_monitor.h"
#include <string.h>

static void on_answer(void *arg, const struct message *reply, const struct err *)
{
    struct token_monitor *p = arg;
    p->is_asking = false;
    /* If the token has released shares in the meantime, it is only overloaded. */
    p->has_failed = reply == NULL && p->node->counters.releases == p->releases;
}

void token_monitor_tick(struct token_monitor *p)
{
    const struct node *n = p->node;
    uint64_t now_ms = clock_monotonic_ms(&n->clock);
    bool is_suspect = p->has_failed || !str_equal(n->token->health(n->token), "ok");
    if (p->is_asking || (now_ms < p->next_ms && !is_suspect))
        return;

    struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET};
    p->is_asking = n->token->ask(n->token, &m, TOKEN_MONITOR_DEADLINE_MS, on_answer, p) == 0;
    if (!p->is_asking)
        on_answer(p, NULL, NULL);

    p->next_ms = now_ms + TOKEN_MONITOR_PERIOD_MS;
    p->releases = n->counters.releases;
}

bool token_monitor_is_healthy(const struct token_monitor *p)
{
    const struct token *t = p->node->token;
    return !p->has_failed && !str_equal(t->health(t), "absent");
}
