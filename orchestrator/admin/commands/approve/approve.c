/* approve: `enfilade approve`, with which an approver lists, answers and watches requests. */
#include "orchestrator/admin/commands/approve/approve.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/unicode_line.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/approve/answer.h"
#include "orchestrator/admin/commands/approve/display.h"
#include "orchestrator/admin/commands/approve/standing.h"
#include "orchestrator/admin/commands/approve/watch.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/client/remote/remote.h"
#include "orchestrator/client/terminal.h"
#include <stdlib.h>
#include <string.h>

#define CLOSE_MS 500u

static bool is_interactive(const struct approve_run *d)
{
    return terminal_is_there() && !d->as_json;
}

/* ---- listing */

static void print_warnings(const struct approve_run *d)
{
    CLEANUP(buf_done) struct buf warnings;
    buf_init(&warnings, DISPLAY_JSON_MAX);
    approve_run_write_warnings(d, &warnings);
    if (warnings.len > 0)
        (void)fwrite(warnings.p, 1, warnings.len, stderr);
}

static bool has_silent_node(const struct board_client *r)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->board == NULL)
            return true;
    return false;
}

static int do_list(struct approve_run *d, struct err *)
{
    size_t mine = 0;
    print_warnings(d);
    if (d->as_json) {
        display_print_json(d->inbox.items, d->inbox.count, true);
        return 0;
    }

    for (size_t i = 0; i < d->inbox.count; i++) {
        display_print(d->inbox.items[i]);
        (void)puts("");
        mine += inbox_item_waits_for_user(d->inbox.items[i]);
    }

    (void)puts(mine == 0 ? "No request is waiting for you."
                         : "Answer with `enfilade approve yes ID`, or `enfilade approve no ID --comment TEXT`.");
    if (has_silent_node(&d->client))
        (void)puts("Requests may be missing, because not all nodes have answered.");
    return 0;
}

/* If a value is encoded in the signed text, adds a comment line with its readable form. */
static void put_decoded(const char *key, const char *words, struct buf *out)
{
    unicode_line_text text;
    if (!str_equal(unicode_line_show(words, text), words))
        buf_printf(out, "# the %s reads: %s\n", key, text);
}

static int do_show(struct approve_run *d, struct err *err)
{
    struct inbox_item *m = NULL;
    struct approval a;
    struct buf text;
    TRY(inbox_find(&d->inbox, d->id, &m, err));
    if (d->as_json) {
        display_print_json(&m, 1, false);
        return 0;
    }

    answer_draft(m, true, d->options.comment, &a);
    buf_init(&text, (size_t)2 * APPROVAL_MAX + DISPLAY_NAMES_MAX);
    approval_text(&a, &text);

    if (inbox_item_is_standing(m))
        buf_printf(&text, "\n# hash %s\n", hex_text(BYTES_OF(a.subject)).text);
    if (m->other_count > 0) {
        char names[DISPLAY_NAMES_MAX];
        display_secret_names(m, names);
        buf_printf(&text, "# the session opens: %s\n", names);
    }

    put_decoded("text", a.text, &text);
    put_decoded("reason", a.reason, &text);
    put_decoded("comment", a.comment, &text);
    (void)cli_print(&text);
    return 0;
}

/* ---- answering */

/* Returns TERMINAL_OTHER only at the end of the input. */
static enum terminal_answer ask(const char *question)
{
    char line[TERMINAL_ANSWER_MAX];
    while (terminal_ask(question, line, sizeof(line))) {
        if (terminal_read_answer(line) != TERMINAL_OTHER)
            return terminal_read_answer(line);
        (void)puts("Please type yes or no, or only press Enter.");
    }
    return TERMINAL_OTHER;
}

static int confirm(const struct approve_run *d, const struct inbox_item *m, bool is_yes, struct err *err)
{
    if (is_interactive(d)) {
        display_print(m);
        const char *refusal = inbox_item_is_standing(m) ? "Withdraw it? [y/N] " : "Refuse it? [y/N] ";
        const char *question = is_yes ? "Approve it? [y/N] " : refusal;
        if (ask(question) != TERMINAL_YES)
            return err_set(err, ERR_CANCELLED, "nothing was signed");
    } else if (m->report_count > 1) {
        (void)fprintf(stderr, "enfilade: warning: the nodes report different evidence for %s\n", m->id);
    }
    return 0;
}

static int confirm_and_submit(struct approve_run *d, const struct inbox_item *m, bool is_yes, struct err *err)
{
    TRY(confirm(d, m, is_yes, err));

    const enum answer_output output = d->as_json ? ANSWER_JSON : ANSWER_TEXT;
    struct inbox_item *displayed = inbox_item_copy(m);
    const int rc = answer_submit(&d->client, &d->inbox, displayed, is_yes, d->options.comment, output, err);
    inbox_item_free(displayed);
    return rc;
}

static int find_mine(struct approve_run *d, struct inbox_item **ret, struct err *err)
{
    if (!is_interactive(d) && strlen(d->id) != APPROVAL_SHORT_ID_LEN)
        return err_set(err, ERR_USAGE, "without a terminal, give the full id of %u characters", APPROVAL_SHORT_ID_LEN);

    int rc = inbox_find(&d->inbox, d->id, ret, err);
    if (rc != 0 && !d->as_json)
        print_warnings(d);
    TRY(rc);

    if ((*ret)->me == NULL)
        return err_set(err, ERR_APPROVALS, "%s: %s", (*ret)->id, (*ret)->obstacle);
    return 0;
}

/* An approval may be repeated, to reach a member that missed it. */
static int do_yes(struct approve_run *d, struct err *err)
{
    struct inbox_item *m = NULL;
    TRY(find_mine(d, &m, err));
    if (m->obstacle != NULL && (m->tally.no != NULL || !inbox_tally_has(&m->tally, m->me->key.name)))
        return err_set(err, m->tally.no != NULL ? ERR_REFUSED : ERR_APPROVALS, "%s: %s; your answer had no effect",
                       m->id, m->obstacle);
    return confirm_and_submit(d, m, true, err);
}

/* The objection is sent for the record. `err` says already that the request has ended, and the command still fails. */
static void refuse_ended(struct approve_run *d, struct err *err)
{
    const struct ended_report *ended = ended_list_find(&d->inbox.ended, d->id);
    struct inbox_item *m = NULL;
    if (ended == NULL)
        return;

    inbox_add_ended(&d->inbox, &d->client, ended->id);
    if (inbox_find(&d->inbox, ended->id, &m, &(struct err){0}) != 0 || m->me == NULL)
        return;
    if (confirm(d, m, false, &(struct err){0}) != 0 || !answer_refuse_ended(&d->client, m, d->options.comment))
        return;

    const struct err said = *err;
    (void)err_set(err, said.code, "%s on it. " ANSWER_LATE_REFUSAL, said.text);
}

static int do_no(struct approve_run *d, struct err *err)
{
    struct inbox_item *m = NULL;
    const int rc = find_mine(d, &m, err);
    if (rc == ERR_NOT_FOUND)
        refuse_ended(d, err);
    TRY(rc);
    return confirm_and_submit(d, m, false, err);
}

static int do_withdraw(struct approve_run *d, struct err *err)
{
    struct inbox_item *m = NULL;
    TRY(find_mine(d, &m, err));
    if (!inbox_item_is_standing(m))
        return err_set(err, ERR_USAGE, "%s is a request: refuse it with `enfilade approve no`", m->id);
    return confirm_and_submit(d, m, false, err);
}

static int do_standing(struct approve_run *d, struct err *err)
{
    struct inbox_item m;
    TRY(standing_draft(&d->options, &d->client, &m, err));
    TRY(confirm_and_submit(d, &m, true, err));
    if (m.c.terms->count > 1 && !d->as_json)
        (void)printf("It becomes valid when %u more of %s have run `enfilade approve yes %s`.\n", m.c.terms->count - 1,
                     m.c.terms->of, m.id);
    return 0;
}

/* ---- the commands */

typedef int (*action)(struct approve_run *d, struct err *err);

static int read_options(struct approve_run *d, struct err *err)
{
    if (unicode_line_encode(bytes_str(d->options.comment), d->comment, err) != 0)
        return err_wrap(err, ERR_USAGE, "--comment");
    if (d->options.comment != NULL)
        d->options.comment = d->comment;
    if (d->key_source.key == NULL && d->key_source.module == NULL)
        d->key_source.key = getenv("ENFILADE_APPROVER_KEY");
    return 0;
}

static int open_remote(const struct approve_run *d, struct remote **ret, struct err *err)
{
    const struct remote_source source = {
        .config = cli_config(d->config_path), .opened_key = &d->user_key, .is_quiet = true, .is_selective = true};
    return remote_login_open(&source, ret, err);
}

/* The cached roster may be so old that it lacks the HSM nodes. After a failure, those that it has may still answer.
 * Returns false if it has left the cache as it is, to spare a hardware key the touch for a login. */
static bool update_cache(const struct approve_run *d, bool is_needed, struct err *ret_failure)
{
    struct remote *r = NULL;
    const int rc = open_remote(d, &r, ret_failure);
    const bool updates = is_needed || hardware_key_kind(&d->user_key.signer) == HARDWARE_NONE;
    if (rc == 0 && (!updates || remote_sync(r, ret_failure) == 0))
        ret_failure->code = 0;
    remote_close(r);
    return updates;
}

/* *ret_is_updated says whether the cache was updated first. */
static int open_inbox(struct approve_run *d, bool needs_update, bool *ret_is_updated, struct err *err)
{
    struct board_client *r = &d->client;
    struct err failure = {0};
    *ret_is_updated = true;
    if (d->config->is_connected) {
        *ret_is_updated = update_cache(d, needs_update, &failure);
        config_free(d->config); /* it may pin another root now */
        d->config = NULL;
        TRY(config_load(cli_config(d->config_path), &d->config, err));
    }

    r->config = d->config;
    r->user_key = &d->user_key;
    if (loop_new(&r->loop) != 0)
        return err_set(err, ERR_NOMEM, "no event loop");

    TRY(depot_open(d->config, r->loop, true, &r->depot, err));
    depot_save_no_envelopes(r->depot);
    if (d->reports_changes) /* the watch fills the inbox, if the user is an approver */
        return open_remote(d, &d->changes.remote, err);

    const int rc = approve_run_refresh(d, false, err);
    if (rc != 0 && r->count == 0 && failure.code != 0)
        return err_set(err, failure.code, "%s", failure.text);
    return rc;
}

static void close_inbox(struct approve_run *d)
{
    remote_close(d->changes.remote);
    inbox_done(&d->inbox);
    board_client_close(&d->client);
    if (d->client.depot != NULL)
        depot_close(d->client.depot);
    loop_free(d->client.loop, CLOSE_MS);

    d->changes.remote = NULL;
    memset(&d->inbox, 0, sizeof(d->inbox));
    memset(&d->client, 0, sizeof(d->client));
}

static int start(struct approve_run *d, struct err *err)
{
    TRY(read_options(d, err));
    TRY(config_load(cli_config(d->config_path), &d->config, err));

    if (d->key_source.key == NULL && d->key_source.module == NULL)
        d->key_source.key = d->config->key;
    TRY(user_key_open_source(&d->key_source, &d->user_key, err));

    bool is_updated = false;
    const int rc = open_inbox(d, false, &is_updated, err);
    const bool is_no_approver = d->client.has_reached_node && (rc == ERR_APPROVALS || rc == ERR_TLS);
    if (rc == 0 || is_no_approver || is_updated || d->config == NULL)
        return rc;

    TRY(hardware_key_check(&d->user_key.signer, err));
    close_inbox(d);
    *err = (struct err){0};
    return open_inbox(d, true, &is_updated, err);
}

static int with_inbox(struct approve_run *d, struct operands operands, action act, struct err *err)
{
    d->id = operands.at[0];
    int rc = start(d, err);
    if (rc == 0)
        rc = act(d, err);

    close_inbox(d);
    config_free(d->config);
    user_key_close(&d->user_key);
    return rc;
}

int approve_list(void *arguments, struct operands operands, struct err *err)
{
    struct approve_run *d = arguments;
    if (d->reports_changes && !d->watches)
        return err_set(err, ERR_USAGE, "--changes needs --watch; to list the changes once, run `enfilade change list`");
    if (d->reports_endings && !d->watches)
        return err_set(err, ERR_USAGE, "--endings needs --watch");
    return with_inbox(d, operands, d->watches ? watch_run : do_list, err);
}

int approve_yes(void *arguments, struct operands operands, struct err *err)
{
    return with_inbox(arguments, operands, do_yes, err);
}

int approve_no(void *arguments, struct operands operands, struct err *err)
{
    struct approve_run *d = arguments;
    if (d->options.comment == NULL)
        return err_set(err, ERR_USAGE, "approve no: give your reason with --comment TEXT");
    return with_inbox(d, operands, do_no, err);
}

int approve_show(void *arguments, struct operands operands, struct err *err)
{
    return with_inbox(arguments, operands, do_show, err);
}

int approve_withdraw(void *arguments, struct operands operands, struct err *err)
{
    return with_inbox(arguments, operands, do_withdraw, err);
}

int approve_standing(void *arguments, struct operands operands, struct err *err)
{
    struct approve_run *d = arguments;
    const struct standing_options *w = &d->options;
    if ((w->secret == NULL && w->operation == NULL) || w->uses == NULL || w->until == NULL || w->comment == NULL)
        return err_set(err, ERR_USAGE, "approve standing needs --secret NAME --uses N --until TIME --comment TEXT");
    d->inbox.is_for_draft = true;
    return with_inbox(d, operands, do_standing, err);
}

int approve_key(void *arguments, struct operands, struct err *err)
{
    struct approve_run *d = arguments;
    struct note_key key;
    struct buf out;
    if (d->name == NULL)
        return err_set(err, ERR_USAGE, "approve key needs --name NAME");

    TRY(read_options(d, err));
    TRY(user_key_open_source(&d->key_source, &d->user_key, err));
    bool is_valid = strlen(d->name) <= NAME_MAX_LEN && note_key_make(d->name, d->user_key.signer.public, &key) == 0;
    user_key_close(&d->user_key);
    if (!is_valid)
        return err_set(err, ERR_USAGE, "--name: at most %d ASCII characters, without spaces and '+'", NAME_MAX_LEN);

    buf_init(&out, APPROVAL_MAX);
    note_key_text(&key, &out);
    buf_str(&out, "\n");
    return cli_print(&out);
}
