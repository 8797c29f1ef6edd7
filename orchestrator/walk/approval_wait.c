/* approval_wait: keeps connections open to the members that wait for approvals, and acts on their updates.
 *
 *   one member:   PAUSED ──► DIALING ──Await──► HOLDING ──Deny──► OUT
 *                   ▲           │                 │ ▲ Pending
 *                   └───────────┴──── lost ───────┘ ┘
 *
 * Every event schedules approval_wait_step on a timer, which decides whether the wait is over. */
#include "orchestrator/walk/approval_wait.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/unicode_line.h"
#include "common/base/value_text.h"
#include "common/documents/approval_check.h"
#include "common/documents/devices.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define NOTES_MAX 32u    /* the limit of an Attest message */
#define SILENCE_MS 60000 /* a node sends a message every 20 s */
#define PAUSE_MIN_MS 250u
#define PAUSE_MAX_MS 4000u
#define REVISITS_MAX 4u /* limits the new visits that one member alone can trigger */

enum hold_state { OUT, PAUSED, DIALING, HOLDING };

struct hold { /* the connection to one member */
    struct approval_wait *approval_wait;
    const char *node;
    enum hold_state state;
    struct dial *dial;
    uint64_t due_ms, pause_ms; /* when to reconnect if PAUSED, and the next back-off */
    bool is_unreachable;       /* lost, and has not answered since */
    int code;                  /* the code of its Deny, if OUT */
    unsigned revisits;
};

struct approval_wait {
    struct approval_wait_order order;
    const struct chain_stage *stage;
    approval_string reason; /* as it is sent and signed */
    struct approval_context c;
    struct approval notes[NOTES_MAX]; /* each was verified on arrival */
    size_t note_count;
    struct buf sent;
    struct msg_note sent_note[NOTES_MAX];

    struct hold holds[SLOT_MAX];
    uv_timer_t timer;
    uint64_t until_ms, end_ms; /* the end of the wait in UTC and in loop time; 0 before the first wait */
    bool ends_with_chain;      /* the chain expires before the wait would end */
    bool has_new_approvals;    /* there are approvals that no visit has presented yet */
    bool wants_revisit;
    unsigned round;
    approval_wait_done done; /* NULL unless a wait is running */
    void *arg;
};

static void approval_wait_step(uv_timer_t *timer);

static void step_soon(struct approval_wait *p)
{
    (void)uv_timer_start(&p->timer, approval_wait_step, 0, 0);
}

/* ---- what approvers have signed */

static const struct document *status_of(const struct approval_wait *p)
{
    return shelf_last_status(depot_shelf(p->order.depot));
}

static int init_context(struct approval_wait *p)
{
    const struct document *inventory = shelf_inventory(depot_shelf(p->order.depot));
    struct device device;
    bool is_enrolled = devices_by_key(inventory, p->order.device_key, &device, NULL) == 0;

    const struct approval_session s = {.chain = p->order.chain,
                                       .policy = p->order.policy,
                                       .envelope = p->order.envelope,
                                       .root = shelf_root(depot_shelf(p->order.depot)),
                                       .stage = p->order.stage,
                                       .sid = p->order.sid,
                                       .device = bytes_str(is_enrolled ? device.id : ""),
                                       .reason = bytes_str(p->reason)};
    return approval_context_init(&s, &p->c);
}

static struct approval_tally tally_of(const struct approval_wait *p)
{
    struct approval_tally tally = {.count = 0};
    for (size_t i = 0; i < p->note_count; i++)
        approval_tally_add(&p->c, status_of(p), now_ms(), &p->notes[i], &tally);
    return tally;
}

/* A yes never replaces its signer's no, so a node that replays an older yes cannot undo a refusal. */
static bool is_superseded(const struct approval *a, const struct approval *held)
{
    return a->kind == APPROVAL_YES && (held->kind == APPROVAL_NO || held->expires_ms >= a->expires_ms);
}

/* Keeps one note for each signer. Each is verified, so a node cannot invent an approval or a refusal. */
static void collect(struct approval_wait *p, struct bytes note)
{
    struct approval a;
    if (approval_open_in(note, p->c.terms->set, &a, NULL) != 0 || a.kind == APPROVAL_STANDING ||
        approval_check(&p->c, status_of(p), now_ms(), &a, NULL) != 0)
        return;

    size_t i = 0;
    while (i < p->note_count && !str_equal(p->notes[i].signer.name, a.signer.name))
        i++;
    if (i < p->note_count && is_superseded(&a, &p->notes[i]))
        return;
    if (i == NOTES_MAX) {
        if (a.kind != APPROVAL_NO)
            return;
        i = 0; /* a full list must not hide a refusal */
    }

    p->notes[i] = a;
    p->note_count += i == p->note_count;
    p->has_new_approvals = true;
}

static uint64_t time_left_ms(const struct approval_wait *p)
{
    uint64_t now = uv_now(p->order.loop);
    if (p->end_ms == 0)
        return min_u64(p->order.approval_options.wait_ms, p->c.terms->within_ms);
    return p->end_ms > now ? p->end_ms - now : 0;
}

void approval_wait_fill_attest(struct approval_wait *p, struct msg_attest *attest)
{
    if (p == NULL)
        return;

    struct approval_tally tally = tally_of(p);
    size_t end[NOTES_MAX + 1] = {0};
    p->sent.len = 0;
    for (size_t i = 0; i < tally.count; i++) {
        approval_note(tally.yes[i], &p->sent);
        end[i + 1] = p->sent.len;
    }

    attest->approvals.at = p->sent_note;
    attest->approvals.count = buf_ok(&p->sent) && !mutant("CARRIED") ? tally.count : 0;
    for (size_t i = 0; i < attest->approvals.count; i++)
        p->sent_note[i].text = BYTES(p->sent.p + end[i], end[i + 1] - end[i]);

    attest->reason = bytes_str(p->c.asked.reason);
    attest->wait_ms = time_left_ms(p);
}

void approval_wait_explain_denial(const struct approval_wait *p, struct err *why)
{
    if (p != NULL && approval_check_approvers(&p->c, status_of(p), why) != 0)
        (void)err_wrap(why, ERR_APPROVALS, "refused");
}

/* ---- one member */

static void hold_end(struct hold *h, enum hold_state state)
{
    dial_close(h->dial);
    h->dial = NULL;
    h->state = state;
}

static void on_close(void *arg, const struct err *)
{
    struct hold *h = arg;
    hold_end(h, PAUSED);
    h->is_unreachable = true;

    h->due_ms = uv_now(h->approval_wait->order.loop) + h->pause_ms;
    h->pause_ms = min_u64(2 * h->pause_ms, PAUSE_MAX_MS);
    step_soon(h->approval_wait);
}

static void on_ready(void *arg, struct conn *conn, const struct tls_peer *)
{
    struct hold *h = arg;
    const struct approval_wait_order *o = &h->approval_wait->order;
    const struct message m = {.type = MESSAGE_AWAIT, .await = {BYTES(o->sid, HASH_LEN), o->stage}};
    struct err err = {0};

    conn_deadline(conn, SILENCE_MS, "waiting for updates");
    if (conn_send(conn, &m, &err) != 0)
        on_close(h, &err);
}

static void request_revisit(struct hold *h)
{
    if (h->approval_wait->wants_revisit || h->revisits == REVISITS_MAX)
        return;

    h->revisits++;
    h->approval_wait->wants_revisit = true;
}

/* With these codes, the request was granted or can no longer succeed. A visit finds the cause, and newer documents. */
static bool is_explained_by_visit(int code)
{
    return code == ERR_NOT_FOUND || code == ERR_REVOKED || code == ERR_DEVICE;
}

static void on_message(void *arg, struct message *m)
{
    struct hold *h = arg;
    h->is_unreachable = false;

    if (m->type == MESSAGE_PENDING) {
        h->state = HOLDING;
        h->pause_ms = PAUSE_MIN_MS;
        conn_deadline(dial_conn(h->dial), SILENCE_MS, "waiting for updates");
        for (size_t i = 0; i < m->pending.approvals.count; i++)
            collect(h->approval_wait, m->pending.approvals.at[i].text);
        if (m->pending.again != 0)
            request_revisit(h);
    } else {
        h->code = m->deny.code <= UINT32_MAX ? err_from_wire((unsigned)m->deny.code) : ERR_INTERNAL;
        hold_end(h, OUT);
        if (is_explained_by_visit(h->code))
            request_revisit(h);
    }

    message_free(m);
    step_soon(h->approval_wait);
}

static bool allowed(void *, enum message_type type)
{
    return type == MESSAGE_PENDING || type == MESSAGE_DENY;
}

static void hold_dial(struct hold *h)
{
    static const struct dial_events events = {on_ready, on_message, on_close, allowed};
    const struct approval_wait_order *o = &h->approval_wait->order;
    const struct document *roster = shelf_roster(depot_shelf(o->depot));
    const struct dial_target to = {.node = roster != NULL ? roster_find(roster, bytes_str(h->node)) : NULL,
                                   .source = o->source,
                                   .proxy = depot_proxy(o->depot)};
    struct tls_context *tls = NULL;
    struct err err = {0};

    h->state = DIALING;
    if (to.node == NULL || depot_tls(o->depot, &tls, &err) != 0 ||
        dial_start(o->loop, tls, &to, &events, h, &h->dial, &err) != 0)
        on_close(h, &err);
}

/* ---- messages */

static void write_count(const struct approval_wait *p, const struct approval_tally *tally, struct buf *out)
{
    buf_printf(out, "%u of %u", tally->count, p->c.terms->count);
    for (size_t i = 0; i < tally->count; i++)
        buf_printf(out, "%s%s%s", i == 0 ? " (" : ", ", tally->yes[i]->signer.name, i + 1 == tally->count ? ")" : "");
    for (size_t i = 0; i < p->stage->count; i++)
        if (p->holds[i].is_unreachable)
            buf_printf(out, "; %s does not answer", p->holds[i].node);
}

/* Until a member has accepted the request, all may still reject it. */
static bool has_begun(const struct approval_wait *p)
{
    for (size_t i = 0; i < p->stage->count; i++)
        if (p->holds[i].state == HOLDING || p->holds[i].is_unreachable)
            return true;
    return false;
}

static void notify_progress(const struct approval_wait *p, const struct approval_tally *tally, const char *id)
{
    if (p->order.approval_options.notices == NULL)
        return;

    CLEANUP(buf_done) struct buf text = {.max = (size_t)8 * ERR_TEXT_MAX};
    buf_printf(&text, "request %s %s for %s until %s%s: ", id, p->round % 2 == 1 ? "waits" : "still waits",
               p->c.terms->of, time_text(p->until_ms).text, p->ends_with_chain ? ", when its chain expires" : "");
    write_count(p, tally, &text);

    const struct enf_notice notice = {
        .severity = ENF_NOTE, .what = NOTICES_APPROVALS, .name = id, .text = buf_cstr(&text)};
    if (notice.text != NULL)
        notices_add(p->order.approval_options.notices, &notice);
}

static void set_timeout_error(const struct approval_wait *p, const struct approval_tally *tally, const char *id,
                              struct err *ret)
{
    /* An approval lasts as long as a request, so both may have expired by now. */
    struct approval_tally given = {.count = 0};
    for (size_t i = 0; i < p->note_count; i++)
        approval_tally_add(&p->c, status_of(p), p->notes[i].issued_ms, &p->notes[i], &given);

    CLEANUP(buf_done) struct buf count = {.max = (size_t)8 * ERR_TEXT_MAX};
    write_count(p, &given, &count);
    err_set(ret, tally->count < p->c.terms->count ? ERR_APPROVALS : ERR_UNAVAILABLE,
            "stage %s: request %s to %s had %.*s when %s", p->stage->name, id, p->c.terms->of, PRINTF_BYTES(count),
            p->ends_with_chain
                ? "the chain expired, and with it the links of the earlier stages; use a chain that lasts longer"
                : "the time ran out");
}

/* Every member has dropped the request. A node may notice the timeout a moment before we do. */
static void set_rejected_error(const struct approval_wait *p, const struct approval_tally *tally, const char *id,
                               struct err *ret)
{
    const struct hold *h = p->holds;
    for (size_t i = 0; i < p->stage->count; i++)
        if (p->holds[i].code != 0 && h->code != ERR_APPROVALS)
            h = &p->holds[i];

    if (h->code == ERR_APPROVALS) {
        set_timeout_error(p, tally, id, ret);
        return;
    }

    const bool is_limited = h->code == ERR_RATE;
    err_set(ret, is_limited ? ERR_RATE : ERR_UNAVAILABLE, "stage %s: %s does not accept the request for approval: %s",
            p->stage->name, h->node,
            is_limited
                ? "this workload has too many pending requests; eight may wait at once, and 30 may begin in a minute"
                : err_advice_text(h->code));
}

/* ---- the wait */

static void stop(struct approval_wait *p)
{
    (void)uv_timer_stop(&p->timer);
    for (size_t i = 0; i < p->stage->count; i++)
        hold_end(&p->holds[i], OUT);
    p->done = NULL;
}

/* Approvals are not used on a visit that must fail because too many members are unreachable. They may be restarting. */
static bool is_over(const struct approval_wait *p, const struct approval_tally *tally, const char *id, struct err *ret)
{
    size_t unreachable = 0, remaining = 0;
    unicode_line_text comment;
    for (size_t i = 0; i < p->stage->count; i++) {
        unreachable += p->holds[i].is_unreachable;
        remaining += p->holds[i].state != OUT;
    }

    bool should_revisit = p->wants_revisit || (p->has_new_approvals && tally->count == p->c.terms->count);
    if (tally->no != NULL)
        err_set(ret, ERR_REFUSED, "stage %s: %s said no to request %s%s%s", p->stage->name, tally->no->signer.name, id,
                tally->no->comment[0] != '\0' ? ": " : "", unicode_line_show(tally->no->comment, comment));
    else if (should_revisit && p->stage->count - unreachable >= p->stage->need)
        return true;
    else if (time_left_ms(p) == 0)
        set_timeout_error(p, tally, id, ret);
    else if (remaining == 0)
        set_rejected_error(p, tally, id, ret);
    return ret->code != 0;
}

static void approval_wait_step(uv_timer_t *timer)
{
    struct approval_wait *p = timer->data;
    struct approval_tally tally = tally_of(p);
    struct err err = {0};
    char id[APPROVAL_SHORT_ID_LEN + 1];
    uint64_t now = uv_now(p->order.loop), wake_ms = p->end_ms;

    approval_short_id(&p->c.asked, id);
    if (tally.no == NULL && has_begun(p))
        notify_progress(p, &tally, id);

    if (is_over(p, &tally, id, &err)) {
        approval_wait_done done = p->done;
        stop(p);
        p->has_new_approvals = p->wants_revisit = false;
        done(p->arg, err.code != 0 ? &err : NULL);
        return;
    }

    /* Reconnect to the members whose pause is over, and wake up for the next one. */
    for (size_t i = 0; i < p->stage->count; i++) {
        struct hold *h = &p->holds[i];
        if (h->state == PAUSED && h->due_ms <= now)
            hold_dial(h);
        if (h->state == PAUSED)
            wake_ms = min_u64(wake_ms, h->due_ms);
    }
    (void)uv_timer_start(&p->timer, approval_wait_step, wake_ms - now, 0);
}

void approval_wait_start(struct approval_wait *p, unsigned members, approval_wait_done done, void *arg)
{
    uint64_t now = now_ms(), chain_end_ms = p->order.chain->expires_ms;

    /* Only the first round sets the end, so that revisits cannot prolong the wait. */
    if (p->end_ms == 0) {
        p->ends_with_chain = now + time_left_ms(p) > chain_end_ms;
        p->until_ms = min_u64(now + time_left_ms(p), chain_end_ms);
        p->end_ms = uv_now(p->order.loop) + (p->until_ms > now ? p->until_ms - now : 0);
    }

    (void)init_context(p); /* the inventory may be newer; nothing else can have changed */

    for (size_t i = 0; i < p->stage->count; i++)
        p->holds[i] = (struct hold){.approval_wait = p,
                                    .node = p->stage->members[i].node,
                                    .state = (members >> i & 1u) != 0 ? PAUSED : OUT,
                                    .pause_ms = PAUSE_MIN_MS,
                                    .revisits = p->holds[i].revisits};

    p->round++;
    p->done = done;
    p->arg = arg;
    step_soon(p);
}

/* ---- creating and freeing */

int approval_wait_new(const struct approval_wait_order *order, struct approval_wait **ret, struct err *err)
{
    const struct chain *chain = &order->chain->chain;
    approval_string reason = "";
    struct err why = {0};
    *ret = NULL;

    if (unicode_line_encode(bytes_str(order->approval_options.reason), reason, &why) != 0)
        return err_set(err, ERR_USAGE, "the reason must be one line that approvers can read: %s", why.text);

    if (approvals_in(&policy_template(&order->policy->policy, chain->template)->stages[order->stage - 1].factors) ==
        NULL)
        return 0;

    struct approval_wait *p = calloc(1, sizeof(*p));
    if (p == NULL)
        return err_nomem(err);
    p->order = *order;
    memcpy(p->reason, reason, sizeof(reason));
    p->stage = &chain->stages[order->stage - 1];

    int rc = init_context(p);
    if (rc != 0) {
        free(p);
        return err_set(err, rc, "cannot create a request for approval");
    }

    buf_init(&p->sent, (size_t)APPROVALS_COUNT_MAX * APPROVAL_MAX);
    (void)uv_timer_init(order->loop, &p->timer);
    p->timer.data = p;
    *ret = p;
    return 0;
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void approval_wait_free(struct approval_wait *p)
{
    if (p == NULL)
        return;

    stop(p);
    buf_done(&p->sent);
    uv_close((uv_handle_t *)&p->timer, on_closed);
}
