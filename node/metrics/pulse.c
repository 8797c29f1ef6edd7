/* pulse: one question at a time. */
#include "node/metrics/pulse.h"
#include <string.h>

static void on_answer(void *arg, const struct message *reply, const struct err *err)
{
    struct pulse *p = arg;
    (void)err;
    p->is_asking = false;
    /* A token that has served others meanwhile is only overloaded. */
    p->has_failed = reply == NULL && p->node->counters.releases == p->releases;
}

void pulse_tick(struct pulse *p)
{
    const struct node *n = p->node;
    uint64_t now_ms = n->clock.monotonic_ms(n->clock.arg);
    bool is_in_doubt = p->has_failed || strcmp(n->token->health(n->token), "ok") != 0;
    if (p->is_asking || (now_ms < p->next_ms && !is_in_doubt))
        return;
    struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET};
    p->is_asking = n->token->ask(n->token, &m, PULSE_DEADLINE_MS, on_answer, p) == 0;
    if (!p->is_asking)
        on_answer(p, NULL, NULL);
    p->next_ms = now_ms + PULSE_EVERY_MS;
    p->releases = n->counters.releases;
}

bool pulse_is_well(const struct pulse *p)
{
    const struct token *t = p->node->token;
    return !p->has_failed && strcmp(t->health(t), "absent") != 0;
}
