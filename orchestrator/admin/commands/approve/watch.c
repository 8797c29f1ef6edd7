/* watch: after each update from the nodes, withdraws an outdated question, reports what is new, and asks the next. */
#include "orchestrator/admin/commands/approve/watch.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/approve/answer.h"
#include "orchestrator/admin/commands/approve/display.h"
#include "orchestrator/admin/commands/approve/ending.h"
#include "orchestrator/admin/commands/approve/question.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/terminal.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FOLLOWED_MAX (2 * INBOX_MAX)
#define REMEMBERED_MS 600000u /* after a request's deadline */
#define WEIGHT_UNLISTED 1u    /* of a request that no node lists or reports as ended */

enum progress { NEW, ANNOUNCED, DISPLAYED };

struct followed {
    struct inbox_item *item; /* a copy, from when it was first seen or last displayed */
    enum progress progress;
    size_t id_len;              /* the characters of the id that an answer needs at least */
    unsigned told_weight;       /* of the ending that was printed, or 0 */
    struct approval *approvals; /* copies of all that it has had, because nodes stop listing one that has expired */
    size_t approval_count;
};

struct watch {
    struct approve_run *run;
    bool asks;
    struct followed followed[FOLLOWED_MAX]; /* the oldest first */
    size_t count;
    struct question question;
    uint8_t warnings[HASH_LEN]; /* hash of the last warnings that were printed */
    size_t missing_count;       /* of the nodes, at the last update */
};

/* ---- the requests that it follows */

/* Nodes show a request to somebody who is not among its approvers only if that is an auditor. */
static bool is_of_interest(const struct inbox_item *m)
{
    const bool is_open = m->tally.no == NULL && m->tally.count < m->c.terms->count;
    const bool waits_for_others = m->me == NULL && !inbox_item_is_standing(m) && m->is_awaited && is_open;
    return inbox_item_waits_for_user(m) || waits_for_others;
}

static struct followed *find(struct watch *w, const struct inbox_item *m)
{
    for (struct followed *f = w->followed; f < w->followed + w->count; f++)
        if (inbox_item_is_same(f->item, m))
            return f;
    return NULL;
}

static void forget(struct watch *w, size_t i)
{
    inbox_item_free(w->followed[i].item);
    free(w->followed[i].approvals);
    w->count--;
    memmove(&w->followed[i], &w->followed[i + 1], (w->count - i) * sizeof(w->followed[i]));
}

/* The list holds two inboxes, so a full one always has requests that are no longer listed. */
static void forget_old(struct watch *w)
{
    for (size_t i = 0; i < w->count;) {
        const struct inbox_item *m = w->followed[i].item;
        const bool is_due = w->count > FOLLOWED_MAX - INBOX_MAX || m->until_ms + REMEMBERED_MS < now_ms();
        if (is_due && inbox_find_same(&w->run->inbox, m) == NULL)
            forget(w, i);
        else
            i++;
    }
}

static bool has_changed(const struct inbox_item *displayed, const struct inbox_item *m)
{
    return inbox_item_has_other_report(displayed, m) || m->refusal_count > displayed->refusal_count;
}

/* Like the audit, the ending of a request that was not granted also names the approvals that no longer count. */
static void add_lapsed_approvals(struct followed *f, struct ending *e)
{
    struct approval_tally all = e->tally;
    for (size_t i = 0; i < f->approval_count && all.count < APPROVALS_COUNT_MAX; i++)
        if (!inbox_tally_has(&all, f->approvals[i].signer.name))
            all.yes[all.count++] = &f->approvals[i];

    struct approval *copies = all.count > 0 ? alloc_zeroed(all.count, sizeof(*copies)) : NULL;
    for (size_t i = 0; i < all.count; i++) {
        copies[i] = *all.yes[i];
        all.yes[i] = &copies[i];
    }
    free(f->approvals);
    f->approvals = copies;
    f->approval_count = all.count;

    if (e->kind != REQUEST_GRANTED)
        e->tally = all;
}

static void follow(struct watch *w, const struct inbox_item *m)
{
    struct followed *f = find(w, m);
    if (f == NULL) {
        f = &w->followed[w->count++];
        *f = (struct followed){.item = inbox_item_copy(m), .id_len = QUESTION_ID_LEN};
        add_lapsed_approvals(f, &(struct ending){.tally = m->tally});
        return;
    }

    f->told_weight = 0;
    if (f->progress == DISPLAYED && inbox_item_has_other_report(f->item, m))
        f->progress = NEW;
}

/* ---- the question */

/* Returns NULL if the question is still valid. */
static const char *why_outdated(const struct watch *w, const struct inbox_item *m)
{
    if (m == NULL) {
        const struct ending e = ending_read(&w->run->inbox, &w->run->client, w->question.item);
        return e.kind != REQUEST_PENDING ? "it is over" : "the nodes no longer list it";
    }
    if (m->obstacle != NULL)
        return m->obstacle;
    if (!m->is_awaited)
        return "its workload is no longer waiting";
    return has_changed(w->question.item, m) ? "there is more to read about it" : NULL;
}

/* Somebody who has said no may finish their comment, so that a workload cannot escape a refusal by cancelling. */
static void withdraw_if_outdated(struct watch *w)
{
    struct question *q = &w->question;
    if (q->item == NULL || q->awaits_comment)
        return;

    const struct inbox_item *m = inbox_find_same(&w->run->inbox, q->item);
    const char *why = why_outdated(w, m);
    if (why == NULL)
        return;

    struct followed *f = find(w, q->item);
    if (f != NULL) {
        f->progress = NEW;

        /* The person may be typing the id for the old screen. */
        if (q->needs_id && m != NULL && has_changed(q->item, m))
            f->id_len = min_size(q->id_len + 1, APPROVAL_SHORT_ID_LEN);
    }
    question_withdraw(q, why);
}

/* A workload can try ids until one begins like that of the request which the person is reading. */
static size_t distinct_id_len(const struct watch *w, const struct followed *f)
{
    size_t len = f->id_len;
    for (const struct followed *other = w->followed; other < w->followed + w->count; other++)
        while (other != f && len <= APPROVAL_SHORT_ID_LEN && strncmp(other->item->id, f->item->id, len) == 0)
            len++;
    return mutant("ANSWER_ID_DISTINCT") ? QUESTION_ID_LEN : len;
}

/* Returns false at the end of the input. */
static bool take_answer(struct watch *w)
{
    struct approve_run *d = w->run;
    struct question *q = &w->question;
    const enum question_result result = question_read(q);
    if (result != QUESTION_YES && result != QUESTION_NO)
        return result != QUESTION_END_OF_INPUT;

    struct err err = {0};
    const bool is_yes = result == QUESTION_YES;
    const char *comment = is_yes ? d->options.comment : q->comment;
    if (answer_submit(&d->client, &d->inbox, q->item, is_yes, comment, ANSWER_TEXT_IN_WATCH, &err) != 0)
        (void)cli_fail(&err, false);

    question_close(q);
    q->needs_id |= err.code == ERR_STALE;
    return true;
}

/* ---- reporting */

/* An ending is printed again only if later reports say more. */
static unsigned weight_of(const struct ending *e)
{
    if (!e->is_over)
        return 0;
    if (e->kind == REQUEST_PENDING)
        return WEIGHT_UNLISTED;
    return 2u + (e->tally.no != NULL ? 1u : 0u) + (e->kind == REQUEST_GRANTED ? 2u : 0u);
}

static void tell_ending(struct watch *w, struct followed *f)
{
    if (inbox_item_is_standing(f->item))
        return;

    struct ending e = ending_read(&w->run->inbox, &w->run->client, f->item);
    add_lapsed_approvals(f, &e);
    if (!e.is_over && f->told_weight == WEIGHT_UNLISTED && w->asks) {
        f->told_weight = 0;
        question_interrupt(&w->question);
        (void)printf("Request %s is listed again.\n", f->item->id);
    }
    if (weight_of(&e) <= f->told_weight)
        return;

    f->told_weight = weight_of(&e);
    question_interrupt(&w->question);
    if (w->run->as_json)
        ending_print_json(f->item, &e);
    else
        ending_print(f->item, &e);
}

static void announce(struct watch *w, struct followed *f)
{
    question_interrupt(&w->question);
    display_announce(f->item);
    f->progress = ANNOUNCED;
    w->question.needs_id |= w->question.item != NULL;
}

static void display(struct watch *w, struct followed *f, struct inbox_item *m)
{
    inbox_item_free(f->item);
    f->item = inbox_item_copy(m);
    f->progress = DISPLAYED;

    if (w->run->as_json) {
        if (!w->run->reports_endings)
            m->refusal_count = 0;
        display_print_json(&m, 1, false);
        return;
    }

    (void)printf("%s\n", w->asks ? "\a" : "");
    display_print(m);
    (void)fflush(stdout);
    if (w->asks && m->me != NULL)
        question_open(&w->question, m, distinct_id_len(w, f));
}

/* Displays requests until one needs an answer. The others are announced above it, or under an older question. */
static void present(struct watch *w)
{
    const struct inbox *inbox = &w->run->inbox;
    struct inbox_item *next = NULL;
    for (size_t i = 0; i < inbox->count; i++) {
        struct inbox_item *m = inbox->items[i];
        struct followed *f = is_of_interest(m) ? find(w, m) : NULL;
        if (f == NULL || f->progress == DISPLAYED)
            continue;

        if (w->question.item != NULL || next != NULL) {
            if (f->progress == NEW)
                announce(w, f);
        } else if (w->asks && m->me != NULL) {
            next = m;
        } else {
            display(w, f, m);
        }
    }

    if (next != NULL)
        display(w, find(w, next), next);
}

static void review(struct watch *w)
{
    const struct inbox *inbox = &w->run->inbox;
    withdraw_if_outdated(w);
    if (w->asks || w->run->reports_endings)
        for (size_t i = 0; i < w->count; i++)
            tell_ending(w, &w->followed[i]);

    forget_old(w);
    for (size_t i = 0; i < inbox->count; i++)
        if (is_of_interest(inbox->items[i]))
            follow(w, inbox->items[i]);
    present(w);
}

static void print_new_warnings(struct watch *w, const struct err *failure)
{
    const struct approve_run *d = w->run;
    CLEANUP(buf_done) struct buf warnings;
    buf_init(&warnings, DISPLAY_JSON_MAX);
    if (failure->code == ERR_APPROVALS) {
        buf_str(&warnings, "enfilade: you are not an approver, so you will see only changes\n");
    } else {
        approve_run_write_warnings(d, &warnings);
        if (failure->code != 0)
            buf_printf(&warnings, "enfilade: %s; still trying\n", failure->text);
    }
    if (d->changes.failure.code != 0)
        buf_printf(&warnings, "enfilade: cannot read the changes: %s; still trying\n", d->changes.failure.text);

    uint8_t hash[HASH_LEN];
    sha256(buf_view(&warnings), hash);
    if (warnings.len > 0 && !hash_equal(hash, w->warnings)) {
        question_interrupt(&w->question);
        (void)fwrite(warnings.p, 1, warnings.len, stderr);
    }
    memcpy(w->warnings, hash, HASH_LEN);
}

/* Otherwise a warning would remain the last line of a watch that works. */
static void print_recovery(struct watch *w, const struct err *failure)
{
    const struct board_client *r = &w->run->client;
    size_t missing_count = 0;
    for (size_t i = 0; i < r->count; i++)
        missing_count += failure->code != 0 || r->nodes[i]->board == NULL;

    if (missing_count < w->missing_count) {
        question_interrupt(&w->question);
        (void)fprintf(stderr, "enfilade: connected again, to %zu of %zu nodes\n", r->count - missing_count, r->count);
    }
    w->missing_count = missing_count;
}

/* ---- the loop */

static void report_changes(struct watch *w)
{
    const size_t before = w->run->changes.reported_count;
    change_watch_poll(&w->run->changes, w->run->as_json);
    if (w->run->changes.reported_count != before)
        question_interrupt(&w->question);
}

static bool may_watch(const struct approve_run *d, int inbox_code)
{
    const bool is_login_refused = d->changes.failure.code == ERR_REFUSED || d->changes.failure.code == ERR_REVOKED;
    if (inbox_code == ERR_APPROVALS || inbox_code == ERR_REVOKED)
        return d->reports_changes && !is_login_refused;
    return err_exit(inbox_code) != EXIT_USAGE;
}

static int run_loop(struct watch *w, struct err *err)
{
    struct approve_run *d = w->run;
    struct err failure = {0};
    while (may_watch(d, failure.code)) {
        report_changes(w);
        TRY(hardware_key_check(&d->user_key.signer, err));
        print_new_warnings(w, &failure);
        print_recovery(w, &failure);
        if (failure.code == 0)
            review(w);

        question_prompt(&w->question);
        if (fflush(stdout) != 0 || ferror(stdout) != 0)
            return 0;

        /* Input is handled before the nodes' news, because it was typed for what is on the screen now. */
        board_client_wait(&d->client, question_expects_input(&w->question) ? STDIN_FILENO : -1);
        if (!take_answer(w))
            return 0;

        failure = (struct err){0};
        (void)!approve_run_refresh(d, true, &failure);
    }

    question_interrupt(&w->question);
    return err_set(err, failure.code, "%s", failure.text);
}

int watch_run(struct approve_run *d, struct err *err)
{
    static struct watch w;
    w = (struct watch){.run = d, .asks = terminal_is_there() && !d->as_json};
    warnings_flush();
    (void)fputs("enfilade: watching for requests; press Ctrl-C to stop\n", stderr);
    hardware_key_warn_unattended(&d->user_key.signer, d->reports_changes ? "twice every hour" : "every 12 hours");

    const int rc = run_loop(&w, err);
    question_close(&w.question);
    while (w.count > 0)
        forget(&w, w.count - 1);
    return rc;
}
