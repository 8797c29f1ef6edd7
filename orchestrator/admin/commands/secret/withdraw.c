/* withdraw: `enfilade secret rm`, `withdraw` and `destroy`, which close versions of a secret. */
#include "common/documents/secret_kind.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/secret/edit_publish.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/client/terminal.h"
#include <inttypes.h>

#define OUTPUT_MAX ((size_t)256 * 1024)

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
    const bool destroys = j->edit.kind == EDIT_DESTROY;
    const char *consequence = destroys ? " This cannot be undone." : "";

    const struct description question =
        printed_text("%s %s?%s%s [y/N] ", destroys ? "Delete the removed versions of" : "Remove all versions of",
                     j->edit.name, bridge_warning(j), consequence);

    if (terminal_confirm(question.text))
        return 0;
    return err_set(err, ERR_USAGE, "nothing was %s", destroys ? "deleted" : "removed");
}

/* ---- the result */

static void write_json(const struct edit_job *j, struct buf *out)
{
    struct json json = json_begin(out);
    json_text(&json, "name", j->edit.name);
    json_number(&json, "withdrawn_up_to", named_withdrawn_up_to(&j->state));
    named_report_missing(j->remote, edit_noun(&j->edit), &json);
    json_close(&json, '}');
}

static void write_how_to_undo(const struct edit_job *j, struct buf *out)
{
    const struct document *latest = j->held.latest;
    if (j->held.state.blocked_below > (latest != NULL ? latest->version : 0)) {
        buf_str(out, " The status withdraws its versions too, which only the administrators can undo.\n");
        return;
    }

    const bool is_kept = latest != NULL && secret_kind_is_kept(&latest->envelope);
    buf_printf(out, " `enfilade secret restore %s` undoes this until %s.\n", j->edit.name,
               is_kept ? "the versions are destroyed" : "the time that `enfilade secret history` shows");
}

static void write_text(const struct edit_job *j, struct buf *out)
{
    const char *name = j->edit.name;
    if (j->edit.kind == EDIT_WITHDRAW && j->edit.version == 1) {
        buf_printf(out, "%s has no version before 1, so nothing was withdrawn.\n", name);
        return;
    }

    named_report_missing(j->remote, edit_noun(&j->edit), NULL);
    if (j->edit.kind == EDIT_DESTROY) {
        buf_printf(out, "The nodes delete the removed and withdrawn versions of %s.\n", name);
        return;
    }

    if (j->edit.kind == EDIT_REMOVE)
        buf_printf(out, "Removed %s.%s", name, bridge_warning(j));
    else
        buf_printf(out, "The versions of %s before %" PRIu64 " are withdrawn.", name, j->edit.version);
    write_how_to_undo(j, out);
}

static int edit_and_report(struct edit_job *j, struct buf *out, struct err *err)
{
    TRY(edit_publish_prepare(j, err));
    if (!j->is_confirmed)
        TRY(confirm(j, err));
    TRY(edit_publish(j, err));

    if (j->options.json)
        write_json(j, out);
    else
        write_text(j, out);
    return 0;
}

static int close_versions(void *arguments, struct operands operands, struct err *err)
{
    struct edit_job *j = arguments;
    j->edit.name = operands.at[0];
    TRY(named_check_name(j->edit.name, err));
    if (!j->is_confirmed && !terminal_is_there())
        return err_set(err, ERR_USAGE, "there is no terminal to ask for confirmation: add --yes to %s the secret",
                       j->edit.kind == EDIT_DESTROY ? "destroy" : "remove");

    struct buf out;
    buf_init(&out, OUTPUT_MAX);
    int rc = edit_and_report(j, &out, err);
    return edit_publish_finish(j, rc, err, &out);
}

/* ---- the commands */

#define UNDO_HELP                                                                                                      \
    "`enfilade secret restore NAME` undoes this for 30 days, or for the policy's `recovery_window_s`. Then the nodes " \
    "delete the versions. A workload that has already read a value still knows it. After exit code 4 "                 \
    "the command may still take effect, so repeat it."
static const char exit_codes[] =
    "0 done, 1 internal, 2 usage or no such secret, 3 the secret is not yours, 4 too many nodes do not answer.";
static const struct command_option confirmed_options[] = {
    OPTION_FLAG(struct edit_job, is_confirmed, "yes",
                "Do not ask for confirmation. It is required without a terminal."),
    EDIT_ROWS,
};

const struct command command_secret_rm = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct edit_job, confirmed_options),
    .description = "You can use the name again, and its version numbers then continue. Versions that turn up later, "
                   "such as that of a failed put, are removed too. " UNDO_HELP,
    .notes = USER_KEY_HELP,
    .example = "enfilade secret rm shop/db --yes",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .defaults = &(const struct edit_job){.edit.kind = EDIT_REMOVE},
    .run = close_versions,
};

static int run_withdraw(void *arguments, struct operands operands, struct err *err)
{
    struct edit_job *j = arguments;
    j->edit.kind = EDIT_WITHDRAW;
    j->is_confirmed = true;
    if (j->version == NULL)
        return err_set(err, ERR_USAGE, "secret withdraw: give --before N, the oldest version that stays readable");
    TRY(cli_value(text_u64(j->version, "--before", 1, INT64_MAX, &j->edit.version, err), err));
    return close_versions(j, operands, err);
}

static const struct command_option withdraw_options[] = {
    OPTION_TEXT(struct edit_job, version, "before", "N", "The oldest version that stays readable."),
    EDIT_ROWS,
};

const struct command command_secret_withdraw = {
    .operands = "NAME --before N",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct edit_job, withdraw_options),
    .description = UNDO_HELP,
    .notes = USER_KEY_HELP,
    .example = "enfilade secret withdraw shop/db --before 4",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run_withdraw,
};

static const char destroy_description[] =
    "The nodes delete the removed and withdrawn versions, and readable versions stay. This is the only way to delete a "
    "key of enfilade-bridge. It cannot be undone, so the policy role must sign too. The command prints an id, and the "
    "holders of that role run `enfilade change sign ID` on their own machines. The last signature deletes the "
    "versions. Backups keep their copies.";
static const char destroy_exit_codes[] = "0 done, 1 internal, 2 usage or nothing to delete, 3 it waits for the policy "
                                         "role (error `approvals`) or was refused, 4 too few nodes answer.";

const struct command command_secret_destroy = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct edit_job, confirmed_options),
    .description = destroy_description,
    .notes = USER_KEY_HELP,
    .example = "enfilade secret destroy shop/db --yes",
    .exit_codes = destroy_exit_codes,
    .locks_memory = true,
    .defaults = &(const struct edit_job){.edit.kind = EDIT_DESTROY},
    .run = close_versions,
};
