/* change_command: `enfilade change` lists, shows, signs, sends and cancels changes. */
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/change/change_apply.h"
#include "orchestrator/admin/change/change_claim.h"
#include "orchestrator/admin/commands/plan/change/change_record_command.h"
#include "orchestrator/admin/commands/plan/change/change_signing.h"
#include "orchestrator/cli/diagnostics.h"
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define ROOT_HASH_HELP                                                                                                 \
    "  --root-hash HASH   With a FILE on a machine that has no client.yaml: the hash of the root that you trust.\n"

static const char help[] = "enfilade change VERB ...: review and sign the changes that `enfilade plan` has made\n"
                           "\n"
                           "  list     List the pending changes, and who has yet to sign them\n"
                           "  show     Say in words what a change does\n"
                           "  sign     Sign a change, at the nodes or in a file\n"
                           "  send     Send a file with a change and its signatures to the nodes\n"
                           "  cancel   Cancel a change that has not been applied\n"
                           "  apply    Apply a complete change without the signer service\n"
                           "\n"
                           "`list`, `show ID` and `sign ID` also handle an owner's request to destroy or restore\n"
                           "versions of a secret, which the policy role must sign.\n"
                           "Run `enfilade change VERB --help` for details.\n";

static const char list_help[] =
    "enfilade change list: list the pending changes, and who has yet to sign them\n"
    "\n"
    "  --all              Also list applied, outdated and cancelled changes that the nodes still have.\n" //
    CHANGE_SESSION_HELP;

static const char show_help[] =
    "enfilade change show [ID | FILE]: say in words what a change does\n"
    "\n"
    "The words are computed on this machine from the texts that the holders sign. Without an operand, the command\n"
    "shows the only pending change. A FILE needs no network.\n"
    "\n"
    "  --out FILE         Also write the change and its signatures to FILE, for a holder without a network.\n" //
    ROOT_HASH_HELP CHANGE_SESSION_HELP;

static const char sign_help[] =
    "enfilade change sign [ID | FILE]: show a change and sign it\n"
    "\n"
    "Without an operand, the command takes the only pending change that waits for your key. On a terminal it asks for\n"
    "confirmation. Elsewhere, an ID or a FILE counts as confirmation. After the last signature it waits until the\n"
    "signer service has applied the change. With a FILE it needs no network, and adds your signature to that file.\n"
    "\n" ROOT_HASH_HELP CHANGE_SIGNING_HELP CHANGE_SESSION_HELP "\n" USER_KEY_HELP "\n"
    "Exit codes: 0 signed, 3 not confirmed or another change was applied, 4 signed but not applied in time.\n";

static const char send_help[] =
    "enfilade change send FILE: send a change and its signatures to the nodes\n"
    "\n"
    "Use it for a file from `plan --out` or `change show --out`, after holders have signed it. If the change is then\n"
    "complete, the command waits until the signer service has applied it.\n"
    "\n" CHANGE_WAIT_HELP CHANGE_SESSION_HELP;

static const char cancel_help[] =
    "enfilade change cancel ID: cancel a change that has not been applied\n"
    "\n"
    "A role holder or one of the change's signers may cancel it, unless the change replaces that key. Those who have\n"
    "signed it can then sign a conflicting change.\n"
    "\n" CHANGE_SESSION_HELP;

/* ---- list */

static void write_entry(const struct change_session *s, const struct pending_change *p, struct buf *out)
{
    buf_printf(out, "%s  %-9s  ", p->change->id, change_state_name(p->progress.state));
    change_pending_write_summary(p, out);
    if (p->progress.state == CHANGE_WAITING) {
        buf_str(out, "\n    to sign: ");
        change_signatures_write_missing(&p->signatures, out);
    }
    for (size_t i = 0; i < s->pending.count; i++)
        if (change_pending_are_in_conflict(&s->pending.at[i], p))
            buf_printf(out, "\n    conflicts with %s", s->pending.at[i].change->id);
    if (p->progress.state == CHANGE_OUTDATED)
        buf_printf(out, "\n    %s", p->progress.why);
    if (p->result[0] != '\0' && change_pending_is_open(p))
        buf_printf(out, "\n    the signer service reports: %s", p->result);
    buf_str(out, "\n");
}

static int print_list(const struct change_session *s, bool lists_all)
{
    struct diagnostics_output o;
    diagnostics_output_begin(&o, s->json);
    if (s->json)
        json_open(o.json, "changes", '[');
    for (const struct pending_change *p = s->pending.at; p != NULL && p < s->pending.at + s->pending.count; p++) {
        if (!lists_all && !change_pending_is_open(p))
            continue;
        if (!s->json) {
            write_entry(s, p, &o.out);
            continue;
        }
        json_open(o.json, NULL, '{');
        change_session_write_json(s, p, o.json);
        json_close(o.json, '}');
    }
    if (s->json)
        json_close(o.json, ']');
    change_record_command_list(s, lists_all, &o);
    if (!s->json && o.out.len == 0)
        buf_str(&o.out, "No change is pending.\n");
    return diagnostics_output_print(&o);
}

static int verb_change_list(int argc, char **argv)
{
    struct change_session s = {.accepts_minority = true};
    struct cli_list words = {.count = 0};
    struct err err = {0};
    bool lists_all = false;
    const struct cli_option options[] = {{"all", .flag = &lists_all}, CHANGE_SESSION_OPTIONS(s)};
    int code = cli_parse(argc, argv, options, COUNT(options), list_help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count > 0)
        return cli_usage("change list takes only options");
    int rc = change_session_open(&s, false, &err);
    int printed = rc == 0 ? print_list(&s, lists_all) : EXIT_DONE;
    code = change_session_finish(&s, rc, &err);
    return code != EXIT_DONE ? code : printed;
}

/* ---- choosing */

/* With a key, only the changes that wait for that key count. */
static int choose_only(struct change_session *s, const struct ed25519_signer *key, struct err *err)
{
    struct pending_change *found = NULL;
    size_t count = 0;
    for (struct pending_change *p = s->pending.at; p != NULL && p < s->pending.at + s->pending.count; p++) {
        bool waits = key != NULL && p->progress.state == CHANGE_WAITING &&
                     change_signatures_find(&p->signatures, key->public) != NULL &&
                     !change_signatures_has(&p->signatures, key->public);
        if (key != NULL ? waits : change_pending_is_open(p)) {
            found = p;
            count++;
        }
    }
    const char *what = key != NULL ? "waiting for your key" : "pending";
    if (count == 0)
        return err_set(err, ERR_NOT_FOUND, "no change is %s; see `enfilade change list`", what);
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
    TRY(change_session_open(s, false, err));
    if (word != NULL)
        return change_session_choose(s, word, err);
    if (signs)
        TRY(change_session_key(s, &key, err));
    return choose_only(s, key, err);
}

/* ---- show and sign */

static int verb_change_show(int argc, char **argv)
{
    struct change_session s = {.accepts_minority = true};
    struct cli_list words = {.count = 0};
    struct err err = {0};
    const char *out = NULL;
    const struct cli_option options[] = {
        {"out", .value = &out}, {"root-hash", .value = &s.root_hash}, CHANGE_SESSION_OPTIONS(s)};
    int code = cli_parse(argc, argv, options, COUNT(options), show_help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count > 1)
        return cli_usage("change show: name at most one change");
    int rc = open_and_choose(&s, words.at[0], false, &err);
    if (rc == 0)
        rc = change_session_show(&s, &err);
    if (rc == 0 && out != NULL)
        rc = change_session_write_file(&s, out, &err);
    if (out == NULL)
        rc = change_record_command_run(rc, &s, words.at[0], CHANGE_RECORD_SHOW, &err);
    return change_session_finish(&s, rc, &err);
}

static int sign(struct change_session *s, const struct change_signing *o, const char *word, struct err *err)
{
    struct bytes record = BYTES_NONE;
    TRY(change_signing_check_options(o, err));
    TRY(open_and_choose(s, word, true, err));
    TRY(change_signing_check_state(s, err));
    TRY(change_session_show(s, err));
    TRY(change_signing_sign(s, o, word != NULL, &record, err));
    if (s->loader.remote != NULL) {
        if (record.len > 0)
            TRY(change_pending_post_signature(s->loader.remote, s->chosen->change, record, err));
        return change_signing_await(s, o, err);
    }
    TRY(change_session_write_file(s, word, err));
    change_signing_say_missing(s);
    if (s->chosen->change->restore_since_ms != 0)
        change_session_say(s, "Your signature is in %s, where the waiting hosts read it.", word);
    else
        change_session_say(s, "Your signature is in %s. On a connected machine, run `enfilade change send %s`.", word,
                           word);
    return 0;
}

static int verb_change_sign(int argc, char **argv)
{
    struct change_session s = {.config = NULL};
    struct change_signing o = {.yes = false};
    struct cli_list words = {.count = 0};
    struct err err = {0};
    const struct cli_option options[] = {{"root-hash", .value = &s.root_hash},
                                         CHANGE_SESSION_OPTIONS(s) CHANGE_SIGNING_OPTIONS(o)};
    int code = cli_parse(argc, argv, options, COUNT(options), sign_help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count > 1)
        return cli_usage("change sign: name at most one change");
    int rc = sign(&s, &o, words.at[0], &err);
    rc =
        change_record_command_run(rc, &s, words.at[0], o.yes ? CHANGE_RECORD_SIGN_CONFIRMED : CHANGE_RECORD_SIGN, &err);
    return change_session_finish(&s, rc, &err);
}

/* ---- send */

static int send_file(struct change_session *s, const struct change_signing *o, const char *path, struct err *err)
{
    TRY(change_signing_check_options(o, err));
    TRY(change_session_open_file(s, path, false, err));
    const struct change_signatures *carried = &s->own.signatures;
    const bool is_pending = change_session_choose(s, s->own.change->id, NULL) == 0;
    TRY(change_signing_check_state(s, err));
    for (size_t i = 0; i < carried->signer_count; i++)
        if (carried->signers[i].record.len > 0)
            TRY(change_signing_check_conflicts(s, carried->signers[i].key, err));
    if (!is_pending && s->chosen->progress.state != CHANGE_APPLIED)
        TRY(change_pending_post(s->loader.remote, carried, err));
    for (size_t i = 0; is_pending && i < carried->signer_count; i++)
        if (carried->signers[i].record.len > 0)
            TRY(change_pending_post_signature(s->loader.remote, s->own.change, buf_view(&carried->signers[i].record),
                                              err));
    change_session_say(s, "The nodes have change %s with the signatures from %s.", s->own.change->id, path);
    return change_signing_await(s, o, err);
}

static int verb_change_send(int argc, char **argv)
{
    struct change_session s = {.config = NULL};
    struct change_signing o = {.yes = false};
    struct cli_list words = {.count = 0};
    struct err err = {0};
    const struct cli_option options[] = {{"wait", .value = &o.wait}, CHANGE_SESSION_OPTIONS(s)};
    int code = cli_parse(argc, argv, options, COUNT(options), send_help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count != 1)
        return cli_usage("change send: name one file");
    return change_session_finish(&s, send_file(&s, &o, words.at[0], &err), &err);
}

/* ---- cancel */

static int too_late(const char *id, struct err *err)
{
    return err_set(err, ERR_STALE, "it is too late to cancel change %s; undo it with another change", id);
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
    return claimed == s->chosen || state == CHANGE_APPLYING || state == CHANGE_APPLIED ? too_late(id, err) : 0;
}

static int cancel(struct change_session *s, const char *id, struct err *err)
{
    const struct ed25519_signer *key = NULL;
    TRY(change_session_open(s, false, err));
    TRY(change_session_choose(s, id, err));
    if (s->chosen->progress.state == CHANGE_APPLYING || s->chosen->progress.state == CHANGE_APPLIED)
        return too_late(id, err);
    TRY(change_session_key(s, &key, err));
    TRY(change_pending_cancel(s->loader.remote, &s->chosen->signatures, key, err));
    TRY(check_cancelled(s, id, err));
    change_session_say(s, "Change %s is %s.", id, change_state_name(s->chosen->progress.state));
    return 0;
}

static int verb_change_cancel(int argc, char **argv)
{
    struct change_session s = {.config = NULL};
    struct cli_list words = {.count = 0};
    struct err err = {0};
    const struct cli_option options[] = {CHANGE_SESSION_OPTIONS(s)};
    int code = cli_parse(argc, argv, options, COUNT(options), cancel_help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count != 1)
        return cli_usage("change cancel: name one change from `enfilade change list`");
    int rc = cancel(&s, words.at[0], &err);
    rc = change_record_command_run(rc, &s, words.at[0], CHANGE_RECORD_CANCEL, &err);
    return change_session_finish(&s, rc, &err);
}

int verb_change(int argc, char **argv)
{
    static const struct cli_sub subs[] = {{"list", verb_change_list},     {"show", verb_change_show},
                                          {"sign", verb_change_sign},     {"send", verb_change_send},
                                          {"cancel", verb_change_cancel}, {"apply", change_apply_verb}};
    return cli_dispatch(argc, argv, subs, COUNT(subs), help);
}
