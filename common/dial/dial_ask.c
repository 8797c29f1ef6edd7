/* dial_ask: turns the events of a dial into one call of on_answer for each question. */
#include "common/dial/dial_ask.h"
#include <assert.h>

int dial_ask_tell(struct dial_ask *a, const struct message *m, struct err *err)
{
    if (a->closed.code != 0)
        return err_set(err, a->closed.code, "%s", a->closed.text);
    return conn_send(dial_conn(a->dial), m, err);
}

static void await_answer(struct dial_ask *a)
{
    conn_deadline(dial_conn(a->dial), a->limit_ms, "the node did not answer in time");
}

static int send_question(struct dial_ask *a, struct err *err)
{
    TRY(dial_ask_tell(a, &a->question, err));
    await_answer(a);
    return 0;
}

/* `a` may be gone afterwards. */
static void finish(struct dial_ask *a, struct message *answer, const struct err *why)
{
    a->unanswered_count--;
    a->on_answer(a->arg, answer, why);
}

static void on_ready(void *arg, struct conn *, const struct tls_peer *)
{
    struct dial_ask *a = arg;
    struct err why = {0};
    a->is_ready = true;

    if (send_question(a, &why) != 0)
        finish(a, NULL, &why);
}

static void on_message(void *arg, struct message *m)
{
    struct dial_ask *a = arg;
    struct err why = {0};
    if (m->type == MESSAGE_WORKING) { /* it does not extend the limit */
        message_free(m);
        return;
    }

    conn_deadline(dial_conn(a->dial), 0, "");
    if (a->unanswered_count > 1)
        await_answer(a);
    if (m->type == a->expected) {
        finish(a, m, NULL);
        return;
    }

    const int code = m->type == MESSAGE_DENY ? err_from_wire((unsigned)m->deny.code) : ERR_BUSY;
    message_free(m);
    (void)err_plain(&why, code);
    finish(a, NULL, &why);
}

static void on_close(void *arg, const struct err *reason)
{
    struct dial_ask *a = arg;
    struct err why = {0}; /* a copy, because on_answer may free `a` and its dial */
    (void)err_set(&why, reason->code != 0 ? reason->code : ERR_CLOSED, "%s", reason->text);
    a->closed = why;
    if (a->unanswered_count > 0)
        finish(a, NULL, &why);
}

static bool is_allowed(void *arg, enum message_type type)
{
    const struct dial_ask *a = arg;
    const bool is_refusal = type == MESSAGE_DENY || type == MESSAGE_BUSY;
    return a->unanswered_count > 0 && (type == a->expected || type == MESSAGE_WORKING || is_refusal);
}

int dial_ask_open(struct dial_ask *a, uv_loop_t *loop, struct tls_context *tls, const struct dial_target *to,
                  struct err *err)
{
    static const struct dial_events events = {on_ready, on_message, on_close, is_allowed};
    return dial_start(loop, tls, to, &events, a, &a->dial, err);
}

int dial_ask(struct dial_ask *a, const struct message *question, enum message_type expected, unsigned limit_ms,
             struct err *err)
{
    assert(a->dial != NULL && limit_ms > 0);
    assert(a->unanswered_count == 0 || (a->is_ready && expected == a->expected));
    a->question = *question;
    a->expected = expected;
    a->limit_ms = limit_ms;

    if (a->is_ready || a->closed.code != 0)
        TRY(send_question(a, err));
    a->unanswered_count++;
    return 0;
}

void dial_ask_close(struct dial_ask *a)
{
    dial_close(a->dial);
    a->dial = NULL;
}

void dial_ask_park(struct dial_ask *a)
{
    dial_park(a->dial);
    a->dial = NULL;
}
