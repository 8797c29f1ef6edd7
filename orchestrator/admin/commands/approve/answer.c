/* answer: signs an approver's answer and sends it to the members of the stage. */
#include "orchestrator/admin/commands/approve/answer.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/commands/approve/display.h"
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
}

static int sign(const struct user_key *user_key, const struct approver *me, struct approval *a, struct err *err)
{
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

static void print_result(const struct inbox_item *m, const struct approval *a, struct board_node *const *to,
                         size_t count, bool is_gone, bool as_json)
{
    struct buf out;
    struct json j;
    buf_init(&out, APPROVAL_MAX);

    if (as_json) {
        json_start(&j, &out);
        json_open(&j, NULL, '{');
        json_text(&j, "id", m->id);
        json_text(&j, "answer", past_tense[a->kind]);
        if (!inbox_item_is_standing(m))
            json_flag(&j, "awaited", !is_gone);
        json_open(&j, "nodes", '[');
    } else
        buf_printf(&out, "%s %s; stored by", m->id, past_tense[a->kind]);

    for (size_t i = 0; i < count; i++)
        if (to[i]->why.code == 0 && as_json)
            json_text(&j, NULL, to[i]->node);
        else if (to[i]->why.code == 0)
            buf_printf(&out, " %s", to[i]->node);

    if (as_json) {
        json_close(&j, ']');
        json_close(&j, '}');
    } else if (is_gone) {
        buf_str(&out, "\nIts workload is no longer waiting, so your answer counts only if it returns. If it has the "
                      "secret already, a refusal does not undo that.");
    }
    buf_str(&out, "\n");
    (void)cli_print(&out);
}

int answer_submit(struct board_client *r, const struct inbox_item *m, bool is_yes, const char *comment, bool as_json,
                  struct err *err)
{
    struct approval a;
    struct board_node *to[SLOT_MAX];
    size_t count = 0;
    int code = ERR_UNAVAILABLE;
    char hash[2 * HASH_LEN + 1];

    answer_draft(m, is_yes, comment, &a);
    TRY(sign(r->user_key, m->me, &a, err));

    TRY(board_client_update(r, false, err)); /* the connections may have closed while the user was deciding */
    for (size_t i = 0; i < m->member_count; i++) {
        to[count] = board_client_find(r, m->members[i].node);
        if (to[count] != NULL)
            count++;
    }

    const struct inbox_news news = inbox_item_news(m, r);
    if (is_yes && news.has_other_report)
        return err_set(err, ERR_STALE,
                       "another node has just reported other evidence for %s, so your approval was not sent; read the "
                       "request again",
                       m->id);

    const bool is_gone = !inbox_item_is_standing(m) && !news.is_awaited;
    size_t taken = board_client_post(r, &a, to, count);
    for (size_t i = 0; i < count; i++) {
        if (to[i]->why.code != 0 && !as_json)
            (void)fprintf(stderr, "enfilade: %s did not store the answer: %s\n", to[i]->node, to[i]->why.text);
        if (to[i]->why.code != 0 && err_exit(to[i]->why.code) == EXIT_DENIED)
            code = to[i]->why.code;
    }

    if (taken > 0)
        print_result(m, &a, to, count, is_gone, as_json);
    if (taken >= members_needed(m, a.kind))
        return 0;

    hex_encode(BYTES_OF(a.subject), hash);
    if (a.kind == APPROVAL_WITHDRAWAL)
        return err_set(err, code,
                       "the other members may still accept this standing approval: try again, or have it revoked with "
                       "`enfilade revoke --standing %s`",
                       hash);
    return err_set(err, code, "only %zu of %zu members stored the answer, which is too few: try again", taken,
                   m->member_count);
}
