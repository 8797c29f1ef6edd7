/* change_command: `enfilade change` lists, shows, signs, sends and cancels changes. */
#include "common/base/macros.h"
#include "orchestrator/admin/change/change_claim.h"
#include "orchestrator/admin/change/change_devices.h"
#include "orchestrator/admin/change/change_lost.h"
#include "orchestrator/admin/change/change_names.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/commands/plan/change/change_record_command.h"
#include "orchestrator/admin/commands/plan/change/change_signing.h"
#include "orchestrator/admin/commands/plan/change/late_signature.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/client/join/join_request.h"
#include <string.h>

#define DESCRIBED_MAX 32u /* of one list. Anybody can write a change, and each description asks the nodes */

struct arguments {
    bool is_forced;
    struct change_session session;
    struct change_signing signing;
    const char *out;
    bool lists_all;
};

#define ROOT_HASH_ROW                                                                                                  \
    OPTION_TEXT(struct arguments, session.root_hash, "root-hash", "HASH",                                              \
                "With a FILE on a machine that has no client.yaml: the hash of the root that you trust.")
#define RECORDS_HELP                                                                                                   \
    "The command also handles an owner's request to destroy or restore versions of a secret, which the policy role "   \
    "must sign."

/* ---- list */

static void write_detail(const char *label, struct description detail, struct buf *out)
{
    if (detail.text[0] == '\0')
        return;
    buf_printf(out, "\n    %s", label);
    buf_printable(out, bytes_str(detail.text));
}

static void write_lost(void *out, const char *text)
{
    buf_str(out, "note: ");
    buf_printable(out, bytes_str(text));
    buf_str(out, "\n");
}

/* Returns whether w->lines[WORDS_WEAKER] is complete. It initialises `w` in any case. */
static bool find_weakenings(const struct change_session *s, const struct pending_change *p, bool describes,
                            struct change_words *w)
{
    change_words_init(w);
    w->is_brief = w->is_grouped = true;
    return describes && change_session_describe(s, p, w, &(struct err){0}) == 0 && buf_ok(&w->lines[WORDS_WEAKER]);
}

static void write_weakenings(const struct change_session *s, const struct pending_change *p, bool describes,
                             struct buf *out)
{
    CLEANUP(change_words_done) struct change_words w;
    if (!find_weakenings(s, p, describes, &w)) {
        buf_printf(out, "\n    weaker: not checked; see `enfilade change show %s`", p->change->id);
        return;
    }

    struct bytes line;
    for (struct cursor c = {buf_view(&w.lines[WORDS_WEAKER])}; cursor_line(&c, &line) == 0;)
        buf_printf(out, "\n    weaker: %.*s", PRINTF_BYTES(line));
}

static void write_entry(const struct change_session *s, const struct pending_change *p, bool describes, struct buf *out)
{
    buf_printf(out, "%s  %-9s  ", p->change->id, change_pending_state_name(p));
    change_pending_write_summary(p, out);

    write_detail("concerns: ", change_names_describe(p->change), out);
    write_weakenings(s, p, describes, out);
    if (p->progress.state == CHANGE_WAITING) {
        write_detail("signed by: ", change_pending_signers(p), out);
        buf_str(out, "\n    to sign: ");
        change_signatures_write_missing(&p->signatures, out);
        buf_printf(out, "\n    %s", change_pending_how_to_sign(p));
    }
    for (size_t i = 0; i < s->pending.count; i++)
        if (change_pending_are_in_conflict(&s->pending.at[i], p))
            buf_printf(out, "\n    conflicts with %s", s->pending.at[i].change->id);
    if (change_pending_ending(p) == ENDING_LOST)
        buf_printf(out, "\n    %s", p->progress.why);
    else if (change_pending_ending(p) == ENDING_UNKNOWN && p->progress.state == CHANGE_OUTDATED)
        buf_printf(out, "\n    %s. " CHANGE_UNKNOWN_ENDING, p->progress.why);
    if (p->result[0] != '\0' && change_pending_is_open(p))
        buf_printf(out, "\n    the signer service reports: %s", p->result);
    write_detail("", change_waiting_advice(s->loader.remote, p), out);
    buf_str(out, "\n");
}

static void write_json_entry(const struct change_session *s, const struct pending_change *p, bool describes,
                             struct json *j)
{
    json_open(j, NULL, '{');
    change_session_write_json(s, p, j);

    /* An empty list would say that nothing becomes weaker. */
    CLEANUP(change_words_done) struct change_words w;
    if (find_weakenings(s, p, describes, &w))
        change_words_write_section(&w, WORDS_WEAKER, j);
    else
        json_text(j, "weaker", NULL);
    json_close(j, '}');
}

static int print_list(const struct change_session *s, bool lists_all, struct bytes notes)
{
    struct diagnostics_output o;
    diagnostics_output_begin(&o, s->json);

    size_t count = 0;
    if (s->json)
        json_open(o.json, "changes", '[');
    for (const struct pending_change *p = s->pending.at; p != NULL && p < s->pending.at + s->pending.count; p++) {
        if (!lists_all && !change_pending_is_open(p))
            continue;
        if (s->json)
            write_json_entry(s, p, count < DESCRIBED_MAX, o.json);
        else
            write_entry(s, p, count < DESCRIBED_MAX, &o.out);
        count++;
    }
    if (s->json)
        json_close(o.json, ']');

    change_record_command_list(s, lists_all, &o);
    if (!s->json && o.out.len == 0)
        buf_str(&o.out, "No change is pending.\n");
    if (!s->json)
        buf_put(&o.out, notes);
    return diagnostics_output_print(&o);
}

static int list(struct change_session *s, bool lists_all, struct err *err)
{
    s->accepts_minority = true;
    TRY(change_session_open(s, false, err));

    CLEANUP(buf_done) struct buf notes = {.max = DIAGNOSTICS_OUTPUT_MAX};
    change_lost_each(s->loader.remote, &s->pending, s->loader.shelf, write_lost, &notes);

    if (lists_all)
        TRY(change_pending_read_all(s->loader.remote, s->loader.shelf, &s->pending, err));
    return print_list(s, lists_all, buf_view(&notes));
}

static int run_list(void *arguments, struct operands, struct err *err)
{
    struct arguments *a = arguments;
    return change_session_finish(&a->session, list(&a->session, a->lists_all, err));
}

static const struct command_option list_options[] = {
    OPTION_FLAG(struct arguments, lists_all, "all",
                "Also list applied, outdated and cancelled changes that the nodes still have."),
    CHANGE_SESSION_ROWS(struct arguments, session),
};

const struct command command_change_list = {
    COMMAND_OPTIONS(struct arguments, list_options),
    .description = RECORDS_HELP,
    .example = "enfilade change list --all",
    .locks_memory = true,
    .run = run_list,
};

/* ---- choosing */

static bool waits_for_key(const struct pending_change *p, const struct ed25519_signer *key)
{
    return p->progress.state == CHANGE_WAITING && change_signatures_find(&p->signatures, key->public) != NULL &&
           !change_signatures_has(&p->signatures, key->public);
}

/* With a key, only the changes that wait for that key count. */
static int choose_only(struct change_session *s, const struct ed25519_signer *key, struct err *err)
{
    struct pending_change *found = NULL;
    size_t count = 0;
    for (struct pending_change *p = s->pending.at; p != NULL && p < s->pending.at + s->pending.count; p++) {
        if (key != NULL ? waits_for_key(p, key) : change_pending_is_open(p)) {
            found = p;
            count++;
        }
    }

    const char *what = key != NULL ? "waiting for your key" : "pending";
    if (count == 0)
        return err_set(
            err, ERR_NOT_FOUND,
            "no change is %s; see `enfilade change list`. For a request to destroy or restore versions, give its id",
            what);
    if (count > 1)
        return err_set(err, ERR_USAGE, "%zu changes are %s; name one from `enfilade change list`", count, what);
    s->chosen = found;
    return 0;
}

static int open_and_choose(struct change_session *s, const char *word, bool signs, struct err *err)
{
    const struct ed25519_signer *key = NULL;
    if (word != NULL && !change_session_is_id(word))
        return change_session_open_file(s, word, true, err);
    if (s->root_hash != NULL)
        return err_set(err, ERR_USAGE, "--root-hash needs a FILE");

    s->is_selective = signs;
    TRY(change_session_open(s, false, err));
    if (signs && word == NULL)
        TRY(change_session_key(s, &key, err));

    /* An id that is not found may be that of an owner's request. */
    const int rc = word != NULL ? change_session_choose(s, word, err) : choose_only(s, key, err);
    if (rc == 0 || rc == ERR_NOT_FOUND)
        TRY(change_session_load_policies(s, err));
    return rc;
}

/* ---- show and sign */

static int run_show(void *arguments, struct operands operands, struct err *err)
{
    struct arguments *a = arguments;
    struct change_session *s = &a->session;
    s->accepts_minority = true;
    int rc = open_and_choose(s, operands.at[0], false, err);
    if (rc == 0)
        rc = change_session_show(s, err);
    if (rc == 0 && a->out != NULL)
        rc = change_session_write_file(s, a->out, err);
    if (a->out == NULL)
        rc = change_record_command_run(rc, s, operands.at[0], CHANGE_RECORD_SHOW, err);
    return change_session_finish(s, rc);
}

static const struct command_option show_options[] = {
    OPTION_TEXT(struct arguments, out, "out", "FILE",
                "Also write the change and its signatures to FILE, for a holder without a network."),
    CHANGE_SESSION_FULL_ROW(struct arguments, session),
    ROOT_HASH_ROW,
    CHANGE_SESSION_ROWS(struct arguments, session),
};

static const char show_description[] =
    "The words are computed on this machine from the texts that the holders sign. Without an operand, the command "
    "shows the only pending change. A FILE needs no network.\n"
    "\n"
    "\"Already in force\" lists what the change starts from, and you have not signed. It appears with a new root or "
    "roster, and with any change if you have signed nothing that is in force. If you have signed an earlier root or "
    "roster, it lists only the differences, but always all workloads. With --full or --json, it is not shortened.\n"
    "\n"
    "Each condition of a policy that differs takes one line with its place and its values in full, as in \"gate, "
    "vault: PCR 7 is no longer checked\". The place weak/gate is the stage gate of the template weak. \"Alternative "
    "2\" is the second factor under `any` or `at_least`, and \"condition 2\" the second under `all`. They are "
    "counted in the old version, unless they are added, and a list within a list of its kind counts as its factors. A "
    "key that is removed gets its default. If the policy may admit more than before, each line is listed as weaker "
    "unless it plainly admits no more. For a new entry of named workloads, only the names are listed there. A new "
    "policy is stated whole, as in \"need = 1\".\n"
    "\n" RECORDS_HELP;

const struct command command_change_show = {
    .operands = "[ID | FILE]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, show_options),
    .description = show_description,
    .example = "enfilade change show --out change.txt",
    .locks_memory = true,
    .run = run_show,
};

static int sign(struct arguments *a, const char *word, struct err *err)
{
    struct change_session *s = &a->session;
    const struct change_signing *o = &a->signing;
    struct bytes record = BYTES_NONE;
    TRY(change_signing_check_options(o, err));
    TRY(open_and_choose(s, word, true, err));
    TRY(change_pending_check_state(s->chosen, err));

    const struct ed25519_signer *key = NULL;
    TRY(change_session_key(s, &key, err)); /* the description depends on what this key has signed */
    TRY(change_session_show(s, err));
    if (!a->is_forced && s->chosen->progress.state == CHANGE_WAITING)
        TRY(change_signing_check_kept(s, err));
    TRY(change_signing_sign(s, o, word != NULL, &record, err));

    if (s->loader.remote != NULL) {
        if (record.len > 0)
            TRY(change_pending_post_signature(s->loader.remote, s->chosen->change, record, err));
        TRY(change_signing_await(s, o, err));
        return late_signature_complete(s, err);
    }

    TRY(change_session_write_file(s, word, err));
    change_signing_say_missing(s);
    if (s->chosen->change->restore_since_ms != 0) {
        change_session_say(s, "Your signature is in %s, where the waiting hosts read it.", word);
        return 0;
    }

    change_session_say(s, "Your signature is in %s.", word);
    change_signing_say_last_step(s, word);
    return 0;
}

/* The change of a new team may have been applied before its owner came to sign it. */
static int sign_without_change(struct arguments *a, struct err *err)
{
    struct change_session *s = &a->session;
    struct err why = {.code = 0};
    if (late_signature_offer_all(s, &a->signing, &why) != 0)
        return err_set(err, why.code, "%s", why.text);
    if (!s->has_changed)
        return ERR_NOT_FOUND;

    if (s->json)
        (void)puts("{\"id\":null,\"state\":\"applied\",\"changed\":true}");
    return 0;
}

static int run_sign(void *arguments, struct operands operands, struct err *err)
{
    struct arguments *a = arguments;
    const enum change_record_verb verb = a->signing.yes ? CHANGE_RECORD_SIGN_CONFIRMED : CHANGE_RECORD_SIGN;
    int rc = sign(a, operands.at[0], err);
    if (rc == ERR_NOT_FOUND && operands.count == 0 && a->session.loader.remote != NULL)
        rc = sign_without_change(a, err);
    rc = change_record_command_run(rc, &a->session, operands.at[0], verb, err);
    return change_session_finish(&a->session, rc);
}

static const struct command_option sign_options[] = {
    OPTION_FLAG(struct arguments, is_forced, "force",
                "Sign even if the change sets aside versions or records of somebody who leaves a team."),
    CHANGE_SIGNING_ROWS(struct arguments, signing),
    CHANGE_SESSION_FULL_ROW(struct arguments, session),
    ROOT_HASH_ROW,
    CHANGE_SESSION_ROWS(struct arguments, session),
};

static const char sign_description[] =
    "Without an operand, the command takes the only pending change that waits for your key. If stdin is a terminal, it "
    "asks for "
    "confirmation. Elsewhere, an ID or a FILE counts as confirmation. After the last signature it waits until the "
    "signer service has applied the change. With a FILE it needs no network, and adds your signature to that file.\n"
    "\n"
    "Give the whole ID, and take it from the proposer. Anybody can write a change, also one whose id begins like "
    "another's.\n"
    "\n" RECORDS_HELP;
static const char sign_exit_codes[] = "0 signed, 1 internal, 2 usage, 3 not confirmed or another change was applied, "
                                      "4 signed but not applied in time, or too few nodes answer, 5 integrity.";

const struct command command_change_sign = {
    .operands = "[ID | FILE]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, sign_options),
    .description = sign_description,
    .notes = USER_KEY_HELP,
    .example = "enfilade change sign",
    .exit_codes = sign_exit_codes,
    .locks_memory = true,
    .run = run_sign,
};

/* ---- send */

static int post_signatures(struct change_session *s, const struct change_signatures *carried, struct err *err)
{
    for (size_t i = 0; i < carried->signer_count; i++)
        if (carried->signers[i].record.len > 0)
            TRY(change_pending_post_signature(s->loader.remote, s->own.change, buf_view(&carried->signers[i].record),
                                              err));
    return 0;
}

static int add_request(void *fingerprints, const struct device *, const struct device *next)
{
    if (next != NULL)
        buf_hex(fingerprints, BYTES(next->key_hash, JOIN_FINGERPRINT_LEN / 2));
    return 0;
}

/* The signers need the items that its workloads have posted under their keys, so the nodes must not evict those. */
static int protect_requests(struct remote *r, const struct change *c, struct err *err)
{
    CLEANUP(buf_done) struct buf fingerprints = {.max = DIAGNOSTICS_OUTPUT_MAX};
    for (const struct change_document *d = c->documents; d < c->documents + c->document_count; d++)
        if (d->next->type == DOCUMENT_INVENTORY)
            TRY(change_devices_each(d, add_request, &fingerprints, err));
    return change_pending_post_requests(r, c, buf_view(&fingerprints), err);
}

static int send_file(struct change_session *s, const struct change_signing *o, const char *path, struct err *err)
{
    TRY(change_signing_check_options(o, err));
    TRY(change_session_open_file(s, path, false, err));
    const struct change_signatures *carried = &s->own.signatures;
    const int rc = change_session_choose(s, s->own.change->id, err);
    if (rc != ERR_NOT_FOUND)
        TRY(rc);
    const bool is_pending = rc == 0;
    TRY(change_pending_check_state(s->chosen, err));

    for (const struct change_signer *g = carried->signers; g < carried->signers + carried->signer_count; g++)
        if (g->record.len > 0) {
            TRY(change_signing_check_conflicts(s, g->key, err));
            s->has_changed |= !change_signatures_has(&s->chosen->signatures, g->key->public);
        }

    if (!is_pending && s->chosen->progress.state != CHANGE_APPLIED) {
        TRY(protect_requests(s->loader.remote, s->own.change, err));
        TRY(change_pending_post(s->loader.remote, carried, err));
        s->has_changed = true;
    }
    if (is_pending)
        TRY(post_signatures(s, carried, err));

    change_session_say(s, "The nodes have change %s with the signatures from %s.", s->own.change->id, path);
    return change_signing_await(s, o, err);
}

static int run_send(void *arguments, struct operands operands, struct err *err)
{
    struct arguments *a = arguments;
    return change_session_finish(&a->session, send_file(&a->session, &a->signing, operands.at[0], err));
}

static const struct command_option send_options[] = {
    CHANGE_WAIT_ROW(struct arguments, signing),
    CHANGE_SESSION_ROWS(struct arguments, session),
};

static const char send_description[] =
    "Use this for a file from `plan --out` or `change show --out`, after holders have signed it. If the change is then "
    "complete, the command waits until the signer service has applied it.";

const struct command command_change_send = {
    .operands = "FILE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, send_options),
    .description = send_description,
    .example = "enfilade change send change.txt",
    .locks_memory = true,
    .run = run_send,
};

/* ---- cancel */

static int too_late(const struct change_session *s, struct err *err)
{
    const char *id = s->chosen->change->id;
    const struct description advice = change_waiting_advice(s->loader.remote, s->chosen);
    if (advice.text[0] != '\0')
        return err_set(err, ERR_STALE, "it is too late to cancel change %s. %.620s", id, advice.text);
    return err_set(err, ERR_STALE,
                   "it is too late to cancel change %s; once it is applied, undo it with another change", id);
}

/* A signer that has claimed the change before the cancellation arrived finishes it. */
static int check_cancelled(struct change_session *s, const char *id, struct err *err)
{
    struct remote *r = s->loader.remote;
    const struct pending_change *claimed = NULL;
    s->chosen = NULL;
    change_pending_done(&s->pending);
    TRY(remote_sync(r, err));
    TRY(change_pending_read(r, r->shelf, &s->pending, err));

    TRY(change_session_choose(s, id, err));
    TRY(change_claim_find(r, &s->pending, &claimed, err));
    const enum change_state state = s->chosen->progress.state;
    if (claimed == s->chosen && state == CHANGE_CANCELLED && claimed->result[0] != '\0')
        return err_set(err, ERR_BUSY,
                       "the cancellation is recorded, and takes effect %u minutes after the signer's last attempt at "
                       "change %s, unless that succeeds. Run this command again then",
                       CHANGE_CLAIM_HOLD_MS / 60000u, id);
    if (claimed == s->chosen || state == CHANGE_APPLYING || state == CHANGE_APPLIED)
        return too_late(s, err);
    return 0;
}

static int cancel(struct change_session *s, const char *id, struct err *err)
{
    const struct ed25519_signer *key = NULL;
    TRY(change_session_open(s, false, err));
    TRY(change_session_choose(s, id, err));
    if (s->chosen->progress.state == CHANGE_APPLYING || s->chosen->progress.state == CHANGE_APPLIED)
        return too_late(s, err);

    TRY(change_session_key(s, &key, err));
    s->has_changed = s->chosen->progress.state != CHANGE_CANCELLED;
    TRY(change_pending_cancel(s->loader.remote, &s->chosen->signatures, key, err));

    TRY(check_cancelled(s, id, err));
    change_session_say(s, "Change %s is %s.", id, change_pending_state_name(s->chosen));
    return 0;
}

static int run_cancel(void *arguments, struct operands operands, struct err *err)
{
    struct arguments *a = arguments;
    int rc = cancel(&a->session, operands.at[0], err);
    rc = change_record_command_run(rc, &a->session, operands.at[0], CHANGE_RECORD_CANCEL, err);
    return change_session_finish(&a->session, rc);
}

static const struct command_option cancel_options[] = {CHANGE_SESSION_ROWS(struct arguments, session)};

static const char cancel_description[] =
    "`enfilade change list` shows the ids. A role holder or one of the change's signers may cancel it, unless the "
    "change replaces that key. Those who have signed it can then sign a conflicting change.";

const struct command command_change_cancel = {
    .operands = "ID",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, cancel_options),
    .description = cancel_description,
    .example = "enfilade change cancel 3f9c2a7be01d4856a1c0d97e5b24f683",
    .locks_memory = true,
    .run = run_cancel,
};
