/* remote_consents: sends the action CONSENTS of a repair to all HSM nodes at once. */
#include "orchestrator/admin/remote/remote_consents.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/documents/former_nodes.h"
#include "common/documents/repair.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/client/remote/remote_voters.h"
#include <stdlib.h>
#include <string.h>

static bool may_consent(const struct remote *r, const struct remote_node *n)
{
    return (n->roles & NODE_HSM) != 0 && !remote_voters_is_revoked(r, n);
}

static bool is_asked(const struct remote *r, const struct remote_node *n)
{
    return may_consent(r, n) && n->view != NULL;
}

static void take_answer(const struct remote_node *n, struct remote_consents *consents)
{
    for (size_t i = 0; i < n->answer->repair_answer.consents.count; i++) {
        const struct msg_repair_consent *m = &n->answer->repair_answer.consents.at[i];
        if (!name_ok(m->replaced) || !name_ok(m->successor))
            continue;

        struct remote_consent *c = &consents->at[consents->count++];
        memcpy(c->node, n->name, sizeof(c->node));
        memcpy(c->pair.replaced, m->replaced.p, m->replaced.len);
        memcpy(c->pair.successor, m->successor.p, m->successor.len);
        c->given_ms = min_u64(m->given_ms, clock_system_now_ms());
    }
}

static void note_unknown(const struct remote_node *n, struct remote_consents *consents)
{
    const char *why = n->err.code != 0 ? n->err.text : "it does not answer";
    if (consents->unknown.code == 0)
        (void)err_set(&consents->unknown, ERR_UNAVAILABLE, "%s has not listed its operator's consents: %.600s", n->name,
                      why);
}

static int oldest_first(const void *x, const void *y)
{
    const struct remote_consent *a = x, *b = y;
    if (a->given_ms != b->given_ms)
        return a->given_ms < b->given_ms ? -1 : 1;
    return strcmp(a->pair.replaced, b->pair.replaced);
}

void remote_consents_list(struct remote *r, struct remote_consents *ret)
{
    const struct message question = {.type = MESSAGE_REPAIR_ASK, .repair_ask.step = REPAIR_ACTION_CONSENTS};
    const struct message **questions = alloc_zeroed(r->count + 1, sizeof(*questions));
    size_t count = 0;
    *ret = (struct remote_consents){.count = 0};

    for (size_t i = 0; i < r->count; i++)
        questions[i] = is_asked(r, r->nodes[i]) ? &question : NULL;
    (void)remote_ask_each(r, questions, MESSAGE_REPAIR_ANSWER, REMOTE_WAIT_ALL);

    for (size_t i = 0; i < r->count; i++)
        if (questions[i] != NULL && r->nodes[i]->answer != NULL)
            count += r->nodes[i]->answer->repair_answer.consents.count;
    ret->at = alloc_zeroed(count + 1, sizeof(*ret->at));

    for (size_t i = 0; i < r->count; i++)
        if (questions[i] != NULL && r->nodes[i]->answer != NULL)
            take_answer(r->nodes[i], ret);
        else if (may_consent(r, r->nodes[i]))
            note_unknown(r->nodes[i], ret);
    free((void *)questions);

    qsort(ret->at, ret->count, sizeof(*ret->at), oldest_first);
}

void remote_consents_done(struct remote_consents *consents)
{
    free(consents->at);
    *consents = (struct remote_consents){.count = 0};
}

static bool is_member(const struct chain_world *w, size_t stage, const char *node)
{
    const struct envelope_stage *s = &w->envelope->envelope.stages[stage];
    for (size_t i = 0; i < s->count; i++)
        if (str_equal(s->members[i].node, node))
            return repair_is_in_service(&s->members[i], w->roster, w->status);
    return false;
}

/* The roster's and the status's signers can remove other obstacles at any time, so those do not count. */
bool remote_consents_covers(const struct remote_consent *c, const struct chain_world *w, size_t stage,
                            const struct envelope_member *m, struct past_nodes *past)
{
    const uint64_t now_ms = clock_system_now_ms();
    const struct successor_request request = {
        .stage = stage, .slot = m->slot, .successor = c->pair.successor, .replaced_takes_part = true, .past = past};
    if (!str_equal(m->node, c->pair.replaced) || !is_member(w, stage, c->node))
        return false;

    const int rc = successor_check(w, &request, now_ms, NULL);
    if (rc == ERR_POLICY || rc == ERR_REFUSED)
        return false;
    return former_nodes_find_hsm(&w->roster->roster, c->pair.successor) == NULL ||
           successor_check_holders(w, &request, NULL) == 0;
}
