/* subscriber_notify: what each listener is told. */
#include "common/base/mutant.h"
#include "node/approvals/approval_internal.h"

#define SENT_PER_TICK 8u
#define SHOWN_NOTES_MAX 512u /* as many as a Board takes */

struct shown { /* notes, written one after the other */
    struct buf text;
    struct msg_note note[SHOWN_NOTES_MAX];
    size_t count;
};

static void show(struct shown *s, const struct approval *a)
{
    size_t before = s->text.len;
    if (s->count == SHOWN_NOTES_MAX)
        return;
    approval_note(a, &s->text);
    s->note[s->count++].text.len = s->text.len - before;
}

static void show_answers(struct shown *s, const struct approval_state *b, const struct request *r, uint64_t now_ms)
{
    struct approval_tally tally = {.count = 0};
    approval_state_tally(b, &r->c, now_ms, &tally);
    if (tally.no != NULL)
        show(s, tally.no);
    for (size_t i = 0; i < tally.count; i++)
        show(s, tally.yes[i]);
}

/* How many there are, now that the text moves no more. */
static size_t shown_done(struct shown *s)
{
    for (size_t i = 0, at = 0; buf_ok(&s->text) && i < s->count; at += s->note[i++].text.len)
        s->note[i].text.p = s->text.p + at;
    return buf_ok(&s->text) ? s->count : 0;
}

static void send_pending(struct listener *l, struct shown *s, uint64_t now_ms)
{
    const struct request *r = l->request;
    show_answers(s, l->board, r, now_ms);
    const struct message m = {
        .type = MESSAGE_PENDING,
        .pending = {.until_ms = r->record->request.until_ms, .approvals = {s->note, shown_done(s)}, .again = r->again}};
    l->io->send(l->arg, &m);
}

bool subscriber_approves_policy(const struct listener *l, const char *policy)
{
    return approval_find_approver(shelf_policy_in_force(l->board->node->shelf, bytes_str(policy)), l->key) != NULL;
}

static void send_board(struct listener *l, struct shown *s, uint64_t now_ms)
{
    struct msg_request requests[APPROVAL_STATE_REQUESTS_MAX];
    struct msg_uses uses[SHOWN_NOTES_MAX];
    struct message m = {.type = MESSAGE_BOARD,
                        .board = {.requests.at = requests, .notes.at = s->note, .uses.at = uses}};
    struct msg_board *board = &m.board;
    for (const struct request *r = l->board->requests; r != NULL && board->requests.count < APPROVAL_STATE_REQUESTS_MAX;
         r = r->next) {
        if (!r->is_announced || approver_by_key(r->c.terms->set, l->key) == NULL)
            continue;
        requests[board->requests.count] = r->record->request;
        if (mutant("LIE_REQUEST"))
            requests[board->requests.count].device = bytes_str("another");
        requests[board->requests.count++].is_awaited = r->waiter != NULL;
        show_answers(s, l->board, r, now_ms);
    }
    for (const struct approval_entry *p = l->board->notes; p != NULL && s->count < SHOWN_NOTES_MAX; p = p->next) {
        if (p->a.kind == APPROVAL_YES || p->a.kind == APPROVAL_NO || !subscriber_approves_policy(l, p->a.policy))
            continue;
        show(s, &p->a);
        if (p->used > 0)
            uses[board->uses.count++] = (struct msg_uses){BYTES_OF(p->a.hash), p->used};
    }
    board->notes.count = shown_done(s);
    l->io->send(l->arg, &m);
}

void subscriber_notify(struct listener *l)
{
    uint64_t now_ms = 0;
    if (l == NULL)
        return;
    l->has_news = true;
    if (l->sent >= SENT_PER_TICK || l->io->is_sending(l->arg) || node_now(l->board->node, &now_ms, NULL) != 0)
        return;
    struct shown s = {.count = 0};
    buf_init(&s.text, (size_t)SHOWN_NOTES_MAX * APPROVAL_MAX);
    l->has_news = false;
    l->sent++;
    l->quiet_ticks = 0;
    (l->request != NULL ? send_pending : send_board)(l, &s, now_ms);
    buf_done(&s.text);
}

void subscriber_notify_approvers(struct approval_state *b)
{
    for (struct listener *l = b->listeners; l != NULL; l = l->next)
        if (l->request == NULL)
            subscriber_notify(l);
}

void subscriber_remove(struct listener *l)
{
    struct listener **at = &l->board->listeners;
    while (*at != l)
        at = &(*at)->next;
    *at = l->next;
    approval_table_detach(l->post);
    if (l->request != NULL) {
        l->request->waiter = NULL;
        l->request->alone_ms = approval_state_monotonic_ms(l->board);
    }
    *l = (struct listener){.board = NULL};
}

void subscriber_deny(struct listener *l, int code)
{
    const struct message deny = {.type = MESSAGE_DENY, .deny = {.code = err_wire(code)}};
    if (l == NULL)
        return;
    const struct listener was = *l;
    subscriber_remove(l);
    was.io->send(was.arg, &deny);
    was.io->ended(was.arg);
}
