/* withdraw: `enfilade secret rm`, `withdraw` and `destroy`, which close versions of a secret. */
#include "common/documents/secret_kind.h"
#include "orchestrator/admin/commands/secret/edit_publish.h"
#include "orchestrator/admin/commands/secret/verbs.h"
#include "orchestrator/admin/key/terminal.h"
#include "proto/level.h"
#include <inttypes.h>
#include <strings.h>

#define OUTPUT_MAX ((size_t)256 * 1024)

/* clang-format off */
#define UNDO_HELP \
    "`enfilade secret restore NAME` undoes this for 30 days, or for the policy's `recovery_window_s`. Then the nodes\n" \
    "delete the versions. In a network below level 4, the signer service enters the withdrawal into the status, and\n" \
    "only the root role can lift it. A workload that has already read a value still knows it.\n"
#define YES_HELP "  --yes            Do not ask for confirmation. It is required without a terminal.\n"
#define EXIT_HELP \
    "\nExit codes: 0 done, 1 internal, 2 usage or no such secret, 3 the secret is not yours, 4 the signer service or\n" \
    "too many nodes do not answer.\n\n" USER_KEY_HELP

static const char all_help[] =
    "enfilade secret rm NAME: remove all versions of a secret\n"
    "\n"
    "You can use the name again, and its version numbers then continue.\n"
    UNDO_HELP "\n" YES_HELP EDIT_HELP
    "\nExample: enfilade secret rm shop/db --yes\n"
    EXIT_HELP;

static const char older_help[] =
    "enfilade secret withdraw NAME --before N: withdraw the versions of a secret that are older than version N\n"
    "\n"
    UNDO_HELP "\n"
    "  --before N       The oldest version that stays readable.\n"
    EDIT_HELP
    "\nExample: enfilade secret withdraw shop/db --before 4\n"
    EXIT_HELP;

static const char destroy_help[] =
    "enfilade secret destroy NAME: delete the removed and withdrawn versions of a secret now\n"
    "\n"
    "Readable versions stay. This is the only way to delete a key of enfilade-bridge. It cannot be undone, so the\n"
    "policy role must sign too. The command prints an id, and the holders of that role run `enfilade change sign ID`\n"
    "on their own machines. The last signature deletes the versions. Backups keep their copies.\n"
    "\n" YES_HELP EDIT_HELP
    "\nExample: enfilade secret destroy shop/db --yes\n"
    "\nExit codes: 0 done, 1 internal, 2 usage or nothing to delete, 3 it waits for the policy role (error\n"
    "`approvals`) or was refused, 4 too few nodes answer.\n\n" USER_KEY_HELP;
/* clang-format on */

/* Returns a sentence with a space before it, or "". */
static const char *bridge_warning(const struct edit_job *j)
{
    const struct document *latest = j->held.latest;
    const enum secret_kind kind = latest != NULL ? secret_kind_of(&latest->envelope) : SECRET_KIND_ORDINARY;
    if (j->edit.kind != EDIT_REMOVE || (kind != SECRET_KIND_DECRYPTING && kind != SECRET_KIND_ENCRYPTING))
        return "";
    return " It is a key of enfilade-bridge: programs that still use it cannot read their data until you restore it.";
}

static int confirm(const struct edit_job *j, struct err *err)
{
    char question[SECRET_NAME_MAX + 256], answer[8];
    const bool destroys = j->edit.kind == EDIT_DESTROY;
    const char *consequence = "";
    if (destroys)
        consequence = " This cannot be undone.";
    else if (shelf_level(j->remote->shelf) < LEVEL_OWNER_RECORDS)
        consequence = " You cannot undo this.";
    (void)snprintf(question, sizeof(question), "%s %s?%s%s [y/N] ",
                   destroys ? "Delete the removed versions of" : "Remove all versions of", j->edit.name,
                   bridge_warning(j), consequence);
    if (terminal_ask(question, answer, sizeof(answer)) &&
        (strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0))
        return 0;
    return err_set(err, ERR_USAGE, "nothing was %s", destroys ? "deleted" : "removed");
}

/* ---- the result */

static void write_json(const struct edit_job *j, struct buf *out)
{
    struct json json;
    json_start(&json, out);
    json_open(&json, NULL, '{');
    json_text(&json, "name", j->edit.name);
    json_number(&json, "withdrawn_up_to", named_withdrawn_up_to(&j->state));
    named_report_missing(j->remote, "the withdrawal", &json);
    json_close(&json, '}');
}

static void say_how_to_undo(const struct edit_job *j)
{
    const struct document *latest = j->held.latest;
    if (j->state.number == 0) {
        (void)fprintf(stderr, "enfilade: owners can undo this only after the network is raised to level %u\n",
                      LEVEL_OWNER_RECORDS);
        return;
    }
    const bool is_kept = latest != NULL && secret_kind_is_kept(&latest->envelope);
    (void)fprintf(stderr, "enfilade: `enfilade secret restore %s` undoes this until %s\n", j->edit.name,
                  is_kept ? "the versions are destroyed" : "the time that `enfilade secret history` shows");
}

static void write_text(const struct edit_job *j, struct buf *out)
{
    const char *name = j->edit.name;
    const uint64_t last = named_withdrawn_up_to(&j->state);
    if (last == 0) {
        buf_printf(out, "%s has no version before 1, so nothing was withdrawn.\n", name);
        return;
    }
    named_report_missing(j->remote, "the withdrawal", NULL);
    if (j->edit.kind == EDIT_DESTROY) {
        buf_printf(out, "The nodes delete the removed and withdrawn versions of %s.\n", name);
        return;
    }
    if (j->edit.kind == EDIT_REMOVE)
        buf_printf(out, "Removed %s. ", name);
    buf_printf(out, "All versions of %s up to %" PRIu64 " are withdrawn.%s\n", name, last, bridge_warning(j));
    say_how_to_undo(j);
}

static int run(struct edit_job *j, bool is_confirmed)
{
    struct err err = {0};
    struct buf out;
    buf_init(&out, OUTPUT_MAX);
    int rc = edit_publish_prepare(j, &err);
    if (rc == 0 && !is_confirmed)
        rc = confirm(j, &err);
    if (rc == 0)
        rc = edit_publish(j, &err);
    if (rc == 0)
        (j->options.json ? write_json : write_text)(j, &out);
    return edit_publish_finish(j, rc, &err, &out);
}

/* ---- the commands */

static int run_with_confirmation(int argc, char **argv, enum edit_kind kind, const char *verb, const char *help)
{
    struct edit_job j = {.edit.kind = kind};
    struct cli_list words = {.count = 0};
    struct err err = {0};
    bool is_confirmed = false;
    const struct cli_option options[] = {EDIT_OPTIONS(j), {"yes", .flag = &is_confirmed}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code == CLI_GO)
        exit_code = named_check_operand(verb, &words, j.options.json);
    if (exit_code != CLI_GO)
        return exit_code;
    j.edit.name = words.at[0];
    if (is_confirmed || terminal_is_there())
        return run(&j, is_confirmed);
    err_set(&err, ERR_USAGE, "secret %s: there is no terminal to ask for confirmation: add --yes to %s '%s'", verb,
            kind == EDIT_DESTROY ? "destroy" : "remove", j.edit.name);
    return cli_fail(&err, j.options.json);
}

int withdraw_all_command(int argc, char **argv)
{
    return run_with_confirmation(argc, argv, EDIT_REMOVE, "rm", all_help);
}

int withdraw_destroy_command(int argc, char **argv)
{
    return run_with_confirmation(argc, argv, EDIT_DESTROY, "destroy", destroy_help);
}

int withdraw_older_command(int argc, char **argv)
{
    struct edit_job j = {.edit.kind = EDIT_WITHDRAW};
    struct cli_list words = {.count = 0};
    struct err err = {0};
    const char *before = NULL;
    const struct cli_option options[] = {EDIT_OPTIONS(j), {"before", .value = &before}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), older_help, &words);
    if (exit_code == CLI_GO)
        exit_code = named_check_operand("withdraw", &words, j.options.json);
    if (exit_code != CLI_GO)
        return exit_code;
    if (before == NULL)
        return cli_usage("secret withdraw: give --before N, the oldest version that stays readable");
    if (cli_value(text_u64(before, "--before", 1, INT64_MAX, &j.edit.version, &err), &err) != 0)
        return cli_fail(&err, j.options.json);
    j.edit.name = words.at[0];
    return run(&j, true);
}
