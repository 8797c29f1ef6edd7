/* subscriber_notify: builds and sends the messages that subscribers receive. */
#include "common/base/mutant.h"
#include "common/crypto/note_keys.h"
#include "node/approvals/approval_internal.h"
#include <string.h>

#define SENT_PER_TICK 8u
#define LISTED_NOTES_MAX 512u                 /* the limit of a Board message */
#define ENDED_BYTES_MAX ((size_t)1024 * 1024) /* of the chains in Board.ended, so that a full Board still fits */

struct note_list { /* the notes of one message, concatenated in `text` */
    struct buf text;
    struct msg_note note[LISTED_NOTES_MAX];
    size_t count;
};

static void list_add(struct note_list *s, const struct approval *a)
{
    size_t before = s->text.len;
    if (s->count == LISTED_NOTES_MAX)
        return;
    approval_note(a, &s->text);
    s->note[s->count++].text.len = s->text.len - before;
}

static void list_add_answers(struct note_list *s, const struct approval_state *b, const struct request *r,
                             uint64_t now_ms)
{
    struct approval_tally tally = {.count = 0};
    approval_state_tally(b, &r->c, now_ms, &tally);
    if (tally.no != NULL)
        list_add(s, tally.no);
    for (size_t i = 0; i < tally.count; i++)
        list_add(s, tally.yes[i]);
}

/* list_add_answers adds only the first one. */
static void list_add_further_refusals(struct note_list *s, const struct approval_state *b, const struct request *r,
                                      uint64_t now_ms)
{
    size_t count = 0;
    for (const struct approval_entry *p = b->notes; p != NULL; p = p->next) {
        if (p->a.kind != APPROVAL_NO || approval_check(&r->c, approval_state_status(b), now_ms, &p->a, NULL) != 0)
            continue;
        if (count++ > 0)
            list_add(s, &p->a);
    }
}

/* Sets the pointers into `text`, which no longer moves, and returns the number of notes. */
static size_t list_finish(struct note_list *s)
{
    if (!buf_ok(&s->text))
        return 0;

    size_t at = 0;
    for (size_t i = 0; i < s->count; i++) {
        s->note[i].text.p = s->text.p + at;
        at += s->note[i].text.len;
    }
    return s->count;
}

static void send_pending(struct subscriber *l, struct note_list *s, uint64_t now_ms)
{
    const struct request *r = l->request;
    list_add_answers(s, l->state, r, now_ms);
    const struct message m = {.type = MESSAGE_PENDING,
                              .pending = {.until_ms = r->record->request.until_ms,
                                          .approvals = {s->note, list_finish(s)},
                                          .again = r->again}};
    l->io->send(l->arg, &m);
}

bool subscriber_approves_policy(const struct subscriber *l, const char *policy)
{
    return approval_find_approver(shelf_policy_in_force(l->state->node->shelf, bytes_str(policy)), l->key) != NULL;
}

bool subscriber_is_auditor(const struct shelf *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct document *root = shelf_root(s);
    if (root == NULL)
        return false;

    return note_keys_find(root->root.auditors, root->root.auditor_count, key) != NULL;
}

/* An approver sees only the requests for an approver set that lists their key. */
static bool may_see(const struct subscriber *l, const struct request *r)
{
    return r->is_announced &&
           (approver_by_key(r->c.terms->set, l->key) != NULL || subscriber_is_auditor(l->state->node->shelf, l->key));
}

static bool has_room(const struct msg_board *board, const struct request *r)
{
    size_t len = r->record->request.chain.len;
    for (size_t i = 0; i < board->ended.count; i++)
        len += board->ended.at[i].chain.len;
    return board->ended.count < BOARD_ENDED_MAX && len <= ENDED_BYTES_MAX;
}

/* Adds the ended requests of one list that have a refusal, or those that have none. */
static void add_ended(const struct subscriber *l, const struct request *list, bool has_refusal, uint64_t now_ms,
                      struct note_list *s, struct msg_board *board)
{
    for (const struct request *r = list; r != NULL; r = r->next) {
        const bool is_wanted = r->ending != REQUEST_PENDING && (r->refused_until_ms > now_ms) == has_refusal;
        if (!is_wanted || !may_see(l, r) || !has_room(board, r))
            continue;

        struct msg_request *ended = &board->ended.at[board->ended.count++];
        *ended = r->record->request;
        ended->ending = r->ending;
        ended->ended_ms = r->ended_ms;
        if (list == l->state->ended) /* the others have their answers on the Board already */
            list_add_answers(s, l->state, r, now_ms);
        if (has_refusal)
            list_add_further_refusals(s, l->state, r, now_ms);
    }
}

static void send_board(struct subscriber *l, struct note_list *s, uint64_t now_ms)
{
    struct msg_request requests[APPROVAL_STATE_REQUESTS_MAX], ended[BOARD_ENDED_MAX];
    struct msg_uses uses[LISTED_NOTES_MAX];
    struct message m = {.type = MESSAGE_BOARD,
                        .board = {.requests.at = requests, .notes.at = s->note, .uses.at = uses, .ended.at = ended}};
    struct msg_board *board = &m.board;

    for (const struct request *r = l->state->requests; r != NULL && board->requests.count < APPROVAL_STATE_REQUESTS_MAX;
         r = r->next) {
        if (!may_see(l, r))
            continue;

        requests[board->requests.count] = r->record->request;
        if (mutant("LIE_REQUEST"))
            requests[board->requests.count].device = bytes_str("another");
        requests[board->requests.count++].is_awaited = r->waiter != NULL;
        list_add_answers(s, l->state, r, now_ms);
    }

    for (const struct approval_entry *p = l->state->notes; p != NULL && s->count < LISTED_NOTES_MAX; p = p->next) {
        if (p->a.kind == APPROVAL_YES || p->a.kind == APPROVAL_NO || !subscriber_approves_policy(l, p->a.policy))
            continue;
        list_add(s, &p->a);
        if (p->used > 0)
            uses[board->uses.count++] = (struct msg_uses){BYTES_OF(p->a.hash), p->used};
    }

    add_ended(l, l->state->requests, true, now_ms, s, board);
    add_ended(l, l->state->ended, true, now_ms, s, board);
    add_ended(l, l->state->requests, false, now_ms, s, board);
    add_ended(l, l->state->ended, false, now_ms, s, board);

    board->notes.count = list_finish(s);
    l->io->send(l->arg, &m);
}

void subscriber_notify(struct subscriber *l)
{
    if (l == NULL)
        return;

    uint64_t now_ms = 0;
    l->needs_update = true;
    if (l->sent >= SENT_PER_TICK || l->io->is_sending(l->arg) || node_now(l->state->node, &now_ms, NULL) != 0)
        return;

    struct note_list s = {.count = 0};
    buf_init(&s.text, (size_t)LISTED_NOTES_MAX * APPROVAL_MAX);
    l->needs_update = false;
    l->sent++;
    l->quiet_ticks = 0;

    if (l->request != NULL)
        send_pending(l, &s, now_ms);
    else
        send_board(l, &s, now_ms);
    buf_done(&s.text);
}

void subscriber_notify_approvers(struct approval_state *b)
{
    for (struct subscriber *l = b->subscribers; l != NULL; l = l->next)
        if (l->request == NULL)
            subscriber_notify(l);
}

void subscriber_remove(struct subscriber *l)
{
    struct subscriber **at = &l->state->subscribers;
    while (*at != l)
        at = &(*at)->next;
    *at = l->next;

    approval_table_detach(l->post);
    if (l->request != NULL) {
        l->request->waiter = NULL;
        l->request->unattended_ms = clock_monotonic_ms(&l->state->node->clock);
    }
    *l = (struct subscriber){.state = NULL};
}

void subscriber_deny(struct subscriber *l, int code)
{
    if (l == NULL)
        return;

    const struct message deny = {.type = MESSAGE_DENY, .deny = {.code = err_wire(code)}};
    const struct subscriber was = *l;
    subscriber_remove(l);
    was.io->send(was.arg, &deny);
    was.io->ended(was.arg);
}
