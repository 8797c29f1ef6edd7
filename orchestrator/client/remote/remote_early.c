/* remote_early: recognises a round's question by its encoding. */
#include "orchestrator/client/remote/remote_early.h"
#include "common/base/cleanup.h"
#include "orchestrator/client/remote/remote_private.h"

static bool pack(const struct message *m, struct buf *ret)
{
    buf_init(ret, message_max(m->type));
    return message_pack(m, ret, &(struct err){0}) == 0;
}

void remote_early_ask(struct remote *r, const struct message *question, enum message_type expected, size_t node_count)
{
    struct remote_private *p = r->private;
    struct remote_early e = {.expected = expected};
    if (p->early_count == REMOTE_EARLY_MAX || !pack(question, &e.packed) ||
        message_unpack(question->type, buf_view(&e.packed), &e.question, &(struct err){0}) != 0) {
        buf_done(&e.packed);
        return;
    }

    for (size_t i = 0, chosen = 0; i < r->count; i++) {
        const bool is_due = r->nodes[i]->is_voter && chosen < node_count;
        r->nodes[i]->connection->is_early_due[p->early_count] = is_due;
        chosen += is_due;
    }
    p->early[p->early_count++] = e;
}

void remote_early_forget(struct remote *r)
{
    struct remote_private *p = r->private;
    for (size_t i = 0; i < r->count; i++)
        remote_early_drop_answers(r->nodes[i]->connection);
    for (size_t i = 0; i < p->early_count; i++) {
        message_free(p->early[i].question);
        buf_done(&p->early[i].packed);
    }
    p->early_count = 0;
}

void remote_early_keep(struct remote_connection *c, size_t index, struct message *answer)
{
    struct message **place = answer->type == MESSAGE_DOCUMENTS ? &c->early_documents : &c->early_answers[index];
    if (answer->type == MESSAGE_DENY) {
        message_free(answer);
        return;
    }

    message_free(*place);
    *place = answer;
}

static bool is_same(const struct remote_early *e, const struct message *question)
{
    CLEANUP(buf_done) struct buf packed = {0};
    return e->question->type == question->type && pack(question, &packed) &&
           bytes_equal(buf_view(&packed), buf_view(&e->packed));
}

void remote_early_match(struct remote_connection *c)
{
    if (c->question == NULL)
        return;

    const struct remote_private *p = c->remote->private;
    for (size_t i = 0; i < p->early_count; i++) {
        if (!is_same(&p->early[i], c->question))
            continue;

        c->is_early_due[i] = false;
        for (size_t k = 0; k < c->sent_count; k++)
            if (c->sent[k].kind == REMOTE_SENT_EARLY && c->sent[k].early == i)
                c->sent[k].kind = REMOTE_SENT_QUESTION;

        if (c->early_answers[i] != NULL) {
            c->node->answer = c->early_answers[i];
            c->early_answers[i] = NULL;
            c->question = NULL;
        }
        return;
    }
}

void remote_early_drop_answers(struct remote_connection *c)
{
    for (size_t i = 0; i < c->sent_count; i++)
        if (c->sent[i].kind == REMOTE_SENT_EARLY)
            c->sent[i].kind = REMOTE_SENT_ABANDONED;

    for (size_t i = 0; i < REMOTE_EARLY_MAX; i++) {
        message_free(c->early_answers[i]);
        c->early_answers[i] = NULL;
    }
}
