/* listener: who may listen, what each is told, and what an approver may pin. */
#include "common/base/log.h"
#include "common/base/mutant.h"
#include "node/approvals/inside.h"
#include <stdlib.h>
#include <string.h>

#define SENT_PER_TICK 8u
#define SHOWN_NOTES_MAX 512u /* as many as a Board takes */

/* ---- who is an approver */

/* In any policy in force; key NULL: is anybody? */
static bool has_approver(const struct shelf *s, const uint8_t *key)
{
    const struct document *status = shelf_find(s, DOCUMENT_STATUS, BYTES_NONE);
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        const struct document *p = e->type == DOCUMENT_POLICY ? shelf_policy_in_force(s, bytes_str(e->name)) : NULL;
        if (p != NULL && (key != NULL ? consent_approver(p, key) != NULL : p->policy.approver_set_count > 0))
            return true;
    }
    return false;
}

bool listener_is_expected(const struct shelf *s)
{
    return shelf_level(s) >= LEVEL_APPROVALS && has_approver(s, NULL);
}

static int check_approver(const struct board *b, const uint8_t *key, uint64_t expires_ms)
{
    uint64_t now_ms = 0;
    TRY(node_now(b->node, &now_ms, NULL));
    if (!has_approver(b->node->shelf, key))
        return ERR_APPROVALS;
    if (status_revokes(board_status(b), REVOKED_APPROVER, BYTES(key, ED25519_PUBLIC_LEN)))
        return ERR_REVOKED;
    return expires_ms > now_ms && expires_ms - now_ms <= APPROVAL_PASS_MAX_MS + CLOCK_SKEW_MS ? 0 : ERR_EXPIRED;
}

static int check_pass(const struct board *b, const uint8_t tls_key_hash[HASH_LEN], const struct msg_watch *watch)
{
    struct buf text;
    if (watch->key.len != ED25519_PUBLIC_LEN)
        return ERR_FORMAT;
    buf_init(&text, APPROVAL_MAX);
    approval_pass(b->node->config->network, tls_key_hash, watch->expires_ms, &text);
    int rc = buf_ok(&text) ? ed25519_verify(watch->key.p, buf_view(&text), watch->signature) : ERR_NOMEM;
    buf_done(&text);
    return rc == 0 || mutant("APPROVER_PASS") ? check_approver(b, watch->key.p, watch->expires_ms) : rc;
}

/* ---- what they are told */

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

static void show_answers(struct shown *s, const struct board *b, const struct request *r, uint64_t now_ms)
{
    struct consent_tally tally = {.count = 0};
    board_tally(b, &r->c, now_ms, &tally);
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

static bool is_of_policy(const struct listener *l, const char *policy)
{
    return consent_approver(shelf_policy_in_force(l->board->node->shelf, bytes_str(policy)), l->key) != NULL;
}

static void send_board(struct listener *l, struct shown *s, uint64_t now_ms)
{
    struct msg_request requests[BOARD_REQUESTS_MAX];
    struct msg_uses uses[SHOWN_NOTES_MAX];
    struct message m = {.type = MESSAGE_BOARD,
                        .board = {.requests.at = requests, .notes.at = s->note, .uses.at = uses}};
    struct msg_board *board = &m.board;
    for (const struct request *r = l->board->requests; r != NULL && board->requests.count < BOARD_REQUESTS_MAX;
         r = r->next) {
        if (!r->is_announced || approver_by_key(r->c.terms->set, l->key) == NULL)
            continue;
        requests[board->requests.count] = r->record->request;
        if (mutant("LIE_REQUEST"))
            requests[board->requests.count].device = bytes_str("another");
        requests[board->requests.count++].is_awaited = r->waiter != NULL;
        show_answers(s, l->board, r, now_ms);
    }
    for (const struct pinned *p = l->board->notes; p != NULL && s->count < SHOWN_NOTES_MAX; p = p->next) {
        if (p->a.kind == APPROVAL_YES || p->a.kind == APPROVAL_NO || !is_of_policy(l, p->a.policy))
            continue;
        show(s, &p->a);
        if (p->used > 0)
            uses[board->uses.count++] = (struct msg_uses){BYTES_OF(p->a.hash), p->used};
    }
    board->notes.count = shown_done(s);
    l->io->send(l->arg, &m);
}

void listener_tell(struct listener *l)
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

void listeners_tell_approvers(struct board *b)
{
    for (struct listener *l = b->listeners; l != NULL; l = l->next)
        if (l->request == NULL)
            listener_tell(l);
}

/* ---- coming and going */

static void join(struct board *b, struct listener *l, const struct listener_io *io, void *arg)
{
    *l = (struct listener){.board = b, .io = io, .arg = arg, .next = b->listeners};
    b->listeners = l;
}

static void part(struct listener *l)
{
    struct listener **at = &l->board->listeners;
    while (*at != l)
        at = &(*at)->next;
    *at = l->next;
    rows_detach(l->post);
    if (l->request != NULL) {
        l->request->waiter = NULL;
        l->request->alone_ms = board_monotonic_ms(l->board);
    }
    *l = (struct listener){.board = NULL};
}

void listener_leave(struct listener *l)
{
    struct board *b = l->board;
    bool was_waiting = l->request != NULL;
    if (b != NULL)
        part(l);
    if (b != NULL && was_waiting)
        listeners_tell_approvers(b);
}

void listener_end(struct listener *l, int code)
{
    const struct message deny = {.type = MESSAGE_DENY, .deny = {.code = err_wire(code)}};
    if (l == NULL)
        return;
    const struct listener was = *l;
    part(l);
    was.io->send(was.arg, &deny);
    was.io->ended(was.arg);
}

int listener_await(struct board *b, struct listener *l, const struct listener_io *io, void *arg,
                   const uint8_t tls_key_hash[HASH_LEN], const struct msg_await *await)
{
    struct request *r = request_find(b, await->sid, await->stage);
    if (r == NULL || !bytes_equal(r->record->request.device_key, BYTES(tls_key_hash, HASH_LEN)))
        return ERR_NOT_FOUND;
    if (!r->is_announced)
        TRY(request_announce(b, r));
    listener_end(r->waiter, ERR_CLOSED);
    join(b, l, io, arg);
    l->request = r;
    r->waiter = l;
    listener_tell(l);
    listeners_tell_approvers(b);
    return 0;
}

int listener_watch(struct board *b, struct listener *l, const struct listener_io *io, void *arg,
                   const uint8_t tls_key_hash[HASH_LEN], const struct msg_watch *watch)
{
    TRY(check_pass(b, tls_key_hash, watch));
    join(b, l, io, arg);
    memcpy(l->key, watch->key.p, ED25519_PUBLIC_LEN);
    l->expires_ms = watch->expires_ms;
    listener_tell(l);
    return 0;
}

bool listener_is_approver(const struct listener *l)
{
    return l->board != NULL && l->request == NULL;
}

bool listener_may_post(const struct listener *l)
{
    return listener_is_approver(l) && l->post == NULL;
}

void listeners_tick(struct board *b)
{
    const struct document *status = board_status(b);
    bool is_new = status != NULL && status->version != b->status_version;
    b->status_version = status != NULL ? status->version : 0;
    b->ticks++;
    for (struct listener *l = b->listeners, *next = NULL; l != NULL; l = next) {
        bool is_due = ++l->quiet_ticks >= LISTENER_QUIET_TICKS || is_new;
        int rc = is_due && l->request == NULL ? check_approver(b, l->key, l->expires_ms) : 0;
        next = l->next;
        l->sent = 0;
        if (rc != 0)
            listener_end(l, rc);
        else if (is_due || l->has_news)
            listener_tell(l);
    }
}

/* ---- Post */

static void on_posted(void *arg, const struct err *err)
{
    struct listener *l = arg;
    struct message m = {.type = MESSAGE_POSTED};
    if (err != NULL)
        m.posted = (struct msg_posted){err_wire(err->code), bytes_str(err->text)};
    l->post = NULL;
    l->io->send(l->arg, &m);
}

/* Only whether it may take room here; whether it counts is judged at each visit. */
static int check_note(const struct listener *l, const struct approval *a, uint64_t now_ms, struct err *err)
{
    bool is_answer = a->kind == APPROVAL_YES || a->kind == APPROVAL_NO;
    uint64_t most_ms = (is_answer ? APPROVALS_WITHIN_MAX_S : STANDING_LIFETIME_MAX_S) * UINT64_C(1000);
    if (strcmp(a->network, l->board->node->config->network) != 0 || !is_of_policy(l, a->policy))
        return err_set(err, ERR_APPROVALS, "this key is no approver of policy %s", a->policy);
    if (a->expires_ms <= now_ms || a->expires_ms - now_ms > most_ms + CLOCK_SKEW_MS ||
        a->issued_ms > now_ms + CLOCK_SKEW_MS)
        return err_set(err, ERR_EXPIRED, "it is not valid now: is the clock of your host right?");
    return 0;
}

/* It counts from this moment on, and is acknowledged when it is on the disk. */
static int post(struct listener *l, struct bytes note, struct err *err)
{
    static const char *const deeds[] = {[APPROVAL_YES] = "approves request",
                                        [APPROVAL_NO] = "refuses request",
                                        [APPROVAL_STANDING] = "signs standing approval",
                                        [APPROVAL_WITHDRAWAL] = "withdraws standing approval"};
    struct board *b = l->board;
    struct approval a;
    const struct approval *pinned = NULL;
    uint64_t now_ms = 0;
    char id[CONSENT_ID_LEN + 1];
    TRY(check_approver(b, l->key, l->expires_ms));
    TRY(node_now(b->node, &now_ms, err));
    TRY(approval_open(note, l->key, &a, err));
    TRY(check_note(l, &a, now_ms, err));
    TRY(pinned_add(b, &a, &pinned, err));
    int rc = pinned_save(b, &a, on_posted, l, &l->post);
    if (pinned == NULL)
        return rc;
    consent_id(&a, id);
    log_info("%s %s %s", consent_approver(shelf_policy_in_force(b->node->shelf, bytes_str(a.policy)), l->key)->key.name,
             deeds[a.kind], id);
    requests_hear(b, pinned, now_ms);
    return rc;
}

void listener_post(struct listener *l, struct bytes note)
{
    struct err err = {.code = 0};
    int rc = post(l, note, &err);
    if (rc != 0 && err.code == 0)
        (void)err_set(&err, rc, "%s", err_advice_text(rc));
    if (rc != 0)
        on_posted(l, &err);
}
