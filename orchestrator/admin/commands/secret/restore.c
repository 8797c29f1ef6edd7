/* restore: `enfilade secret restore` and `rollback`, which bring earlier versions of a secret back. */
#include "common/admission/impact.h"
#include "orchestrator/admin/commands/secret/edit_publish.h"
#include "orchestrator/admin/commands/secret/verbs.h"
#include <inttypes.h>

#define OUTPUT_MAX ((size_t)256 * 1024)

/* clang-format off */
#define WEAKER_HELP \
    "If that reopens a version with weaker rules than a later one, the policy role must sign too. The command then\n" \
    "prints an id, and the holders of that role run `enfilade change sign ID` on their own machines.\n"
#define EXIT_HELP \
    "\nExit codes: 0 done, 1 internal, 2 usage, no such version or nothing to undo, 3 it waits for the policy role\n" \
    "(error `approvals`), was refused, or the version cannot be opened any more, 4 too few nodes answer.\n\n" USER_KEY_HELP

static const char restore_help[] =
    "enfilade secret restore NAME: undo the last removal or withdrawal of a secret\n"
    "\n"
    "It works until the nodes delete the versions; `enfilade secret history NAME` shows when that is. A value that was\n"
    "stored after the removal stays current.\n"
    WEAKER_HELP "\n"
    "  --from VERSION   Make this version and all later ones readable, whenever they were removed.\n"
    EDIT_HELP
    "\nExample: enfilade secret restore shop/db\n"
    EXIT_HELP;

static const char rollback_help[] =
    "enfilade secret rollback NAME VERSION: make the value of an earlier version current\n"
    "\n"
    "Nobody reads the value, and no new version is created. It stays current until the next `put` or `rollback`.\n"
    "The other versions stay readable with `get --version`.\n"
    "\n"
    "  --restore        If the version is removed or withdrawn, make it and all later ones readable again.\n"
    EDIT_HELP "\n"
    WEAKER_HELP
    "\nExample: enfilade secret rollback shop/db 3\n"
    EXIT_HELP;
/* clang-format on */

/* Removed versions do not hold back a change, so the members of this one may have left since. */
static int check_opens(const struct edit_job *j, const struct document *envelope, struct err *err)
{
    const struct shelf *shelf = j->remote->shelf;
    const struct impact_state now = {shelf_find(shelf, DOCUMENT_ROSTER, BYTES_NONE), shelf_last_status(shelf), NULL};
    const struct document *policy = shelf_policy_in_force(shelf, bytes_str(envelope->envelope.policy_name));
    struct err why = {0};
    int rc = impact_opens_repaired(&now, policy, envelope, &why);
    if (rc == 0)
        return 0;
    return err_set(err, rc == ERR_NOMEM ? rc : ERR_POLICY,
                   "version %" PRIu64 " of '%s' cannot be opened with today's nodes and policy: %.300s",
                   envelope->version, j->edit.name, why.text);
}

static int check_rollback(const struct edit_job *j, struct err *err)
{
    const struct document *current = secret_state_current(&j->state, j->held.envelopes, j->held.count);
    int rc = current != NULL ? check_opens(j, current, err) : 0;
    return rc == 0 ? 0 : err_wrap(err, rc, "nothing was rolled back");
}

static int write_result(const struct edit_job *j, struct buf *out, struct err *err)
{
    const char *name = j->edit.name;
    const struct document *current = secret_state_current(&j->state, j->held.envelopes, j->held.count);
    struct json json;
    if (current == NULL && j->state.blocked_below > 0)
        return err_set(err, ERR_REVOKED,
                       "the nodes keep '%s' now, but the status withdraws it too. Only the root role can lift that",
                       name);
    if (current == NULL)
        return err_set(err, ERR_NOT_FOUND,
                       "the nodes have deleted the value of '%s' that was current; choose another with `enfilade "
                       "secret rollback`",
                       name);
    int rc = check_opens(j, current, err);
    if (rc != 0)
        return err_wrap(err, rc, "the nodes keep '%s' now, but you must store a new value or roll back", name);
    if (!j->options.json) {
        named_report_missing(j->remote, "the change", NULL);
        buf_printf(out, "%s %s. Version %" PRIu64 " is current.\n",
                   j->edit.kind == EDIT_RESTORE ? "Restored" : "Rolled back", name, current->version);
        return 0;
    }
    json_start(&json, out);
    json_open(&json, NULL, '{');
    json_text(&json, "name", name);
    json_number(&json, "version", current->version);
    json_number(&json, "withdrawn_up_to", named_withdrawn_up_to(&j->state));
    named_report_missing(j->remote, "the change", &json);
    json_close(&json, '}');
    return 0;
}

/* version may be NULL. `what` names it in an error. */
static int run(struct edit_job *j, const char *version, const char *what)
{
    struct err err = {0};
    struct buf out;
    int rc = 0;
    buf_init(&out, OUTPUT_MAX);
    if (version != NULL)
        rc = cli_value(text_u64(version, what, 1, INT64_MAX, &j->edit.version, &err), &err);
    if (rc == 0)
        rc = edit_publish_prepare(j, &err);
    if (rc == 0 && j->edit.kind == EDIT_ROLLBACK)
        rc = check_rollback(j, &err);
    if (rc == 0)
        rc = edit_publish(j, &err);
    if (rc == 0)
        rc = write_result(j, &out, &err);
    return edit_publish_finish(j, rc, &err, &out);
}

int restore_command(int argc, char **argv)
{
    struct edit_job j = {.edit.kind = EDIT_RESTORE};
    struct cli_list words = {.count = 0};
    const char *from = NULL;
    const struct cli_option options[] = {EDIT_OPTIONS(j), {"from", .value = &from}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), restore_help, &words);
    if (exit_code == CLI_GO)
        exit_code = named_check_operand("restore", &words, j.options.json);
    if (exit_code != CLI_GO)
        return exit_code;
    j.edit.name = words.at[0];
    return run(&j, from, "--from");
}

int restore_rollback_command(int argc, char **argv)
{
    struct edit_job j = {.edit.kind = EDIT_ROLLBACK};
    struct cli_list words = {.count = 0};
    struct err err = {0};
    const struct cli_option options[] = {EDIT_OPTIONS(j), {"restore", .flag = &j.edit.restores}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), rollback_help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count != 2) {
        err_set(&err, ERR_USAGE, "secret rollback: give a name, and a version from `enfilade secret history`");
        return cli_fail(&err, j.options.json);
    }
    const char *version = words.at[--words.count];
    exit_code = named_check_operand("rollback", &words, j.options.json);
    if (exit_code != CLI_GO)
        return exit_code;
    j.edit.name = words.at[0];
    return run(&j, version, "VERSION");
}
