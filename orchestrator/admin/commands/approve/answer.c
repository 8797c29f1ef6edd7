/* answer: signs an approver's answer and sends it to the members of the stage. */
#include "orchestrator/admin/commands/approve/answer.h"
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/commands/approve/display.h"
#include "orchestrator/admin/commands/approve/ending.h"
#include "orchestrator/cli/cli.h"
#include <string.h>

static const char *const past_tense[] = {[APPROVAL_YES] = "approved",
                                         [APPROVAL_NO] = "refused",
                                         [APPROVAL_STANDING] = "signed",
                                         [APPROVAL_WITHDRAWAL] = "withdrawn"};

void answer_draft(const struct inbox_item *m, bool is_yes, const char *comment, struct approval *ret)
{
    *ret = m->c.asked;
    if (inbox_item_is_standing(m) && is_yes)
        return;

    ret->issued_ms = cli_now_s_ms();
    WORDS_COPY(ret->comment, comment != NULL ? comment : "");
    if (inbox_item_is_standing(m)) {
        ret->kind = APPROVAL_WITHDRAWAL;
        return;
    }

    ret->kind = is_yes ? APPROVAL_YES : APPROVAL_NO;
    ret->expires_ms = ret->issued_ms + m->c.terms->within_ms;
    WORDS_COPY(ret->from, display_source_address(m));

    const uint8_t *ids[CHAIN_ENVELOPES_MAX];
    for (size_t i = 0; i < m->other_count; i++)
        ids[i] = m->others[i].id;
    context_other_secrets(ids, is_yes ? m->other_count : 0, ret->others);
}

static int sign(const struct user_key *user_key, const struct approver *me, struct approval *a, struct err *err)
{
    if (strlen(a->comment) > approval_comment_max(a))
        return err_set(err, ERR_USAGE,
                       "--comment: an approval of several secrets has room for %zu ASCII characters, or fewer in other "
                       "scripts. Shorten it",
                       approval_comment_max(a));

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, APPROVAL_MAX);
    approval_text(a, &text);
    a->signer = me->key;
    if (!buf_ok(&text))
        return err_nomem(err);
    return user_key_sign(user_key, buf_view(&text), &a->signature, err);
}

/* One member is enough for a yes, because the workload shows it to the others. A no must reach so many members that
 * the rest cannot complete the stage. */
static size_t members_needed(const struct inbox_item *m, enum approval_kind kind)
{
    if (kind == APPROVAL_YES)
        return 1;
    return kind == APPROVAL_NO ? m->member_count - m->c.need + 1 : m->member_count;
}

/* A refusal may be repeated, to reach a member that missed it. */
static bool has_no_effect(const struct inbox_item *m, const struct approval *a, const struct ending *e)
{
    const bool is_repeated = a->kind == APPROVAL_NO && e->kind == REQUEST_REFUSED && e->tally.no != NULL &&
                             str_equal(e->tally.no->signer.name, m->me->key.name);
    return e->is_final && !is_repeated;
}

static bool is_gone(const struct inbox_item *m, const struct ending *e)
{
    return !inbox_item_is_standing(m) && (e->listed == NULL || !e->listed->is_awaited);
}

static void print_json(const struct inbox_item *m, const struct approval *a, const struct ending *e,
                       struct board_node *const *to, size_t count)
{
    struct buf out;
    buf_init(&out, APPROVAL_MAX);
    struct json j = json_begin(&out);
    json_text(&j, "id", m->id);
    json_text(&j, "answer", past_tense[a->kind]);
    if (!inbox_item_is_standing(m))
        json_flag(&j, "awaited", !is_gone(m, e));
    if (has_no_effect(m, a, e))
        json_text(&j, "ending", walk_end_request_name(e->kind));

    json_open(&j, "nodes", '[');
    for (size_t i = 0; i < count; i++)
        if (to[i]->why.code == 0)
            json_text(&j, NULL, to[i]->node);
    json_close(&j, ']');
    json_end(&j);
    (void)cli_print(&out);
}

/* A member logs a late refusal only while it remembers the request. */
static bool is_logged(const struct inbox_item *m, const struct ending *e, struct board_node *const *to, size_t count)
{
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < m->member_count; k++)
            if (to[i]->why.code == 0 && str_equal(to[i]->node, m->members[k].node) && e->reported[k] != REQUEST_PENDING)
                return true;
    return false;
}

static void print_too_late(const struct inbox_item *m, const struct ending *e, bool is_in_log, bool prints_ending)
{
    (void)puts("Your answer had no effect on this request, because it came too late.");
    if (prints_ending)
        ending_print(m, e);
    if (is_in_log)
        (void)puts(ANSWER_LATE_REFUSAL ".");
}

static void print_text(const struct inbox_item *m, const struct approval *a, const struct ending *e,
                       struct board_node *const *to, size_t count)
{
    (void)printf("%s %s; stored by", m->id, past_tense[a->kind]);
    for (size_t i = 0; i < count; i++)
        if (to[i]->why.code == 0)
            (void)printf(" %s", to[i]->node);
    (void)puts("");

    const bool is_complete = e->tally.count >= m->c.terms->count;
    if (is_gone(m, e) && a->kind == APPROVAL_NO)
        (void)puts("Its workload is no longer waiting. If it has the secret already, your refusal does not undo that.");
    else if (is_gone(m, e))
        (void)puts("Its workload is no longer waiting, so your answer counts only if it returns.");
    else if (is_complete && a->kind == APPROVAL_NO)
        (void)puts("It had all its approvals already, so your refusal may have come too late.");
    else if (is_complete && !inbox_tally_has(&e->tally, m->me->key.name))
        (void)puts("It had all its approvals already, so yours was not needed.");
}

static void print_result(const struct inbox_item *m, const struct approval *a, const struct ending *e,
                         struct board_node *const *to, size_t count, enum answer_output output)
{
    if (output == ANSWER_JSON)
        print_json(m, a, e, to, count);
    else if (has_no_effect(m, a, e))
        print_too_late(m, e, is_logged(m, e, to, count), output == ANSWER_TEXT);
    else
        print_text(m, a, e, to, count);
    (void)fflush(stdout);
}

/* The connections may have closed, and the request may have ended or changed, while the user was deciding. */
static int read_news(struct board_client *r, struct inbox *d, const struct inbox_item *m, bool is_yes,
                     struct ending *ret, struct err *err)
{
    TRY(board_client_update(r, false, err));
    if (inbox_item_is_standing(m))
        return 0;

    /* A refusal is sent even if the documents here have expired meanwhile. */
    const int rc = inbox_fill(d, r, err);
    if (rc != 0) {
        *ret = (struct ending){.listed = m};
        return is_yes ? rc : 0;
    }

    *ret = ending_read(d, r, m);
    if (is_yes && ret->listed != NULL && inbox_item_has_other_report(m, ret->listed))
        return err_set(err, ERR_STALE,
                       "another node has just reported other evidence for %s, so your approval was not sent; read the "
                       "request again",
                       m->id);
    return 0;
}

int answer_submit(struct board_client *r, struct inbox *d, const struct inbox_item *m, bool is_yes, const char *comment,
                  enum answer_output output, struct err *err)
{
    struct approval a;
    struct board_node *to[SLOT_MAX];
    size_t count = 0;
    int code = ERR_UNAVAILABLE;

    answer_draft(m, is_yes, comment, &a);
    TRY(sign(r->user_key, m->me, &a, err));

    struct ending e = {.listed = NULL};
    TRY(read_news(r, d, m, is_yes, &e, err));
    for (size_t i = 0; i < m->member_count; i++) {
        to[count] = board_client_find(r, m->members[i].node);
        if (to[count] != NULL)
            count++;
    }

    /* An approval would count if the workload filed the same session again. A late refusal is sent for the record. */
    if (is_yes && e.is_final) {
        print_result(m, &a, &e, to, 0, output);
        return 0;
    }

    size_t taken = board_client_post(r, &a, to, count);
    for (size_t i = 0; i < count; i++) {
        if (to[i]->why.code != 0 && output != ANSWER_JSON)
            (void)fprintf(stderr, "enfilade: %s did not store the answer: %s\n", to[i]->node, to[i]->why.text);
        if (to[i]->why.code != 0 && err_exit(to[i]->why.code) == EXIT_DENIED)
            code = to[i]->why.code;
    }

    if (taken > 0)
        print_result(m, &a, &e, to, count, output);
    if (taken >= members_needed(m, a.kind))
        return 0;

    if (a.kind == APPROVAL_WITHDRAWAL)
        return err_set(err, code,
                       "the other members may still accept this standing approval: try again, or have it revoked with "
                       "`enfilade revoke --standing %s`",
                       hex_text(BYTES_OF(a.subject)).text);
    return err_set(err, code, "only %zu of %zu members stored the answer, which is too few: try again", taken,
                   m->member_count);
}

bool answer_refuse_ended(struct board_client *r, const struct inbox_item *m, const char *comment)
{
    struct approval a;
    answer_draft(m, false, comment, &a);
    if (sign(r->user_key, m->me, &a, &(struct err){0}) != 0 || board_client_update(r, false, &(struct err){0}) != 0)
        return false;

    struct board_node *to[SLOT_MAX];
    size_t count = 0;
    for (size_t i = 0; i < m->member_count; i++) {
        to[count] = board_client_find(r, m->members[i].node);
        if (to[count] != NULL && m->members[i].shows)
            count++;
    }
    return board_client_post(r, &a, to, count) > 0;
}
