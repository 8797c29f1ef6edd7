/* side: opens and closes tokend's side door, and says which request takes it. */
#include "node/side.h"
#include "common/base/log.h"
#include <string.h>

#define KNOCK_MS 30000u /* for a login and a self-test, in a token that is busy */

static bool is_well(struct ask *a)
{
    const struct token *t = ask_token(a);
    return strcmp(t->health(t), "ok") == 0;
}

static bool is_in_use(const struct side *s)
{
    return s->is_open && s->is_needed && is_well(s->ask);
}

/* ---- the tables */

static int ask_by(struct ask *a, struct message *m, unsigned deadline_ms, token_done done, void *arg)
{
    return ask_token(a)->ask(ask_token(a), m, deadline_ms, done, arg);
}

static int on_ask(struct token *t, struct message *m, unsigned deadline_ms, token_done done, void *arg)
{
    struct side *s = t->self;
    bool may = t == &s->aside || m->type == MESSAGE_TOKEN_SIGN || m->type == MESSAGE_TOKEN_COSIGN;
    if (may && is_in_use(s) && ask_by(s->ask, m, deadline_ms, done, arg) == 0)
        return 0;
    return ask_by(s->main, m, deadline_ms, done, arg);
}

static const char *on_health(const struct token *t)
{
    const struct token *main = ask_token(((const struct side *)t->self)->main);
    return main->health(main);
}

void side_init(struct side *s, uv_loop_t *loop, struct ask *main, const char *path, unsigned peer_uid)
{
    const struct token table = {on_ask, on_health, s};
    *s = (struct side){.token = table, .aside = table, .main = main, .loop = loop, .path = path, .peer_uid = peer_uid};
}

/* ---- the door */

static void on_answered(void *arg, const struct message *reply, const struct err *err)
{
    struct side *s = arg;
    s->is_open = reply != NULL && s->ask != NULL;
    if (s->is_open)
        log_info("the token is crowded: its spare workers serve signatures and the other owners");
    else if (s->ask != NULL)
        log_warn("the token is crowded, and its spare workers do not serve: %s", err->text);
}

/* Nothing waits for a login: the door is used only after a worker has answered. */
static void knock(struct side *s, uint64_t now_ms)
{
    struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET};
    struct err err = {.code = 0};
    s->retry_ms = now_ms + SIDE_RETRY_MS;
    if (ask_start_spare(s->loop, s->path, s->peer_uid, &s->ask, &err) != 0)
        log_warn("the token is crowded, and its spare workers cannot be asked: %s", err.text);
    else
        (void)!ask_by(s->ask, &m, KNOCK_MS, on_answered, s); /* no door: the next tick gives up */
}

void side_stop(struct side *s, void (*stopped)(void *arg), void *arg)
{
    struct ask *a = s->ask;
    s->ask = NULL;
    s->is_open = false;
    if (a != NULL)
        ask_stop(a, stopped, arg);
    else if (stopped != NULL)
        stopped(arg);
}

bool side_tick(struct side *s, bool is_needed, uint64_t now_ms)
{
    s->is_needed = is_needed;
    s->needed_ms = is_needed ? now_ms : s->needed_ms;
    if (s->ask == NULL) {
        if (is_needed && now_ms >= s->retry_ms)
            knock(s, now_ms);
    } else if (!s->is_open || !is_well(s->ask) || now_ms >= s->needed_ms + SIDE_LINGER_MS) {
        if (ask_figures(s->ask).queue == 0) /* what is under way ends first, at its deadline at the latest */
            side_stop(s, NULL, NULL);
    }
    return is_in_use(s);
}
