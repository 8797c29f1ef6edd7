/* restore_versions: `enfilade secret restore` and `rollback`, which bring earlier versions of a secret back. */
#include "orchestrator/admin/analysis/next_readers.h"
#include "orchestrator/admin/commands/secret/adopt.h"
#include "orchestrator/admin/commands/secret/closed.h"
#include "orchestrator/admin/commands/secret/earlier.h"
#include "orchestrator/admin/commands/secret/edit_publish.h"
#include "orchestrator/admin/commands/secret/put_policy.h"
#include "orchestrator/admin/commands/secret/weaker.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/cli/warnings.h"
#include <inttypes.h>

#define OUTPUT_MAX ((size_t)256 * 1024)

/* Examines the version that the edit makes current. A restore serves in emergencies, so it is refused only if it takes
 * the place of a better version. */
static int check_next(const struct edit_job *j, struct closed *ret, struct err *err)
{
    struct document *next = secret_state_current(&j->state, j->held.envelopes, j->held.count);
    bool is_outage = false;
    if (next == NULL)
        return 0;

    struct document *current = j->held.current;
    TRY(closed_check_next(j->remote, current, next, ret, &is_outage, err));
    if (ret->why[0] == '\0' && current != next && closed_lacks_payload(j->remote, next)) {
        *ret = (struct closed){.now.margin = -1, .why = CLOSED_NO_PAYLOAD};
        is_outage = current != NULL;
    }

    const bool is_rollback = j->edit.kind == EDIT_ROLLBACK;
    if (j->allows_outage || !(is_outage || (is_rollback && ret->is_lasting)))
        return next_readers_check(j->remote->shelf, current, &next->envelope, j->allows_outage, err);
    return err_set(err, ERR_POLICY,
                   "nothing was %s: version %" PRIu64 " of '%s' cannot be opened, because %.400s. --allow-outage makes "
                   "it current anyway",
                   is_rollback ? "rolled back" : "restored", next->version, j->edit.name, ret->why);
}

/* A secret that only awaits its first workload is as it should be, as after a put. */
static int report_closed(const struct edit_job *j, const struct document *current, const struct closed *closed,
                         struct err *err)
{
    if (closed->why[0] == '\0')
        return 0;
    if (j->edit.kind == EDIT_RESTORE && closed->now.margin < 0 && !j->allows_outage)
        return err_set(err, ERR_POLICY,
                       "the nodes keep '%s' now, but its version %" PRIu64 " cannot be opened, because %.400s. Unless "
                       "that will end, store a new value or roll back. See `enfilade network status`",
                       j->edit.name, current->version, closed->why);

    warnings_add("no workload can open %s now, because %s. See `enfilade network status`", j->edit.name, closed->why);
    return 0;
}

static int write_result(const struct edit_job *j, const struct closed *closed, struct buf *out, struct err *err)
{
    const char *name = j->edit.name;
    const struct document *current = secret_state_current(&j->state, j->held.envelopes, j->held.count);
    if (current == NULL && j->state.blocked_below > 0)
        return err_set(
            err, ERR_REVOKED,
            "the nodes keep '%s' now, but the status withdraws it too. Only the administrators can lift that", name);
    if (current == NULL)
        return err_set(err, ERR_NOT_FOUND,
                       "the nodes have deleted the value of '%s' that was current; choose another with `enfilade "
                       "secret rollback`",
                       name);

    TRY(report_closed(j, current, closed, err));
    if (!j->options.json) {
        named_report_missing(j->remote, "the change", NULL);
        buf_printf(out, "%s %s. Version %" PRIu64 " is current.",
                   j->edit.kind == EDIT_RESTORE ? "Restored" : "Rolled back", name, current->version);
        if (named_expiry(current->expires_ms).text[0] != '\0')
            buf_printf(out, " It %s.", named_expiry(current->expires_ms).text);
        buf_str(out, "\n");
        return 0;
    }

    struct json json = json_begin(out);
    json_text(&json, "name", name);
    json_number(&json, "version", current->version);
    json_number(&json, "withdrawn_up_to", named_withdrawn_up_to(&j->state));
    named_report_missing(j->remote, "the change", &json);
    json_end(&json);
    return 0;
}

static int edit_and_report(struct edit_job *j, struct buf *out, struct err *err)
{
    struct closed closed = {.why = ""};
    if (j->adopted != NULL) {
        TRY(adopt_version(j, err));
        TRY(check_next(j, &closed, err));
    } else {
        TRY(edit_publish_prepare(j, err));
        TRY(check_next(j, &closed, err));
        TRY(edit_publish(j, err));
    }
    return write_result(j, &closed, out, err);
}

static void warn_of_other_policy(const struct edit_job *j)
{
    const struct document *current = secret_state_current(&j->state, j->held.envelopes, j->held.count);
    if (current == NULL)
        return;

    const char *policy = current->envelope.policy_name, *newest = j->held.envelopes[0]->envelope.policy_name;
    const char *fitted = put_policy_successor(j->remote, &j->secret, policy);
    if (fitted != NULL)
        warnings_add("version %" PRIu64 " of %s is under the old policy %s, which can be weaker than policy %s. To "
                     "move it there, an owner runs `enfilade secret put %s` (manual: Fit a policy to the network)",
                     current->version, j->edit.name, policy, fitted, j->edit.name);
    else if (!str_equal(policy, newest) && weaker_policy_can_be(j->remote->shelf, policy, newest))
        warnings_add("version %" PRIu64
                     " of %s is under policy %s, which can be weaker than policy %s of a later version. To move it "
                     "there, an owner runs `enfilade secret put %s --policy %s --earlier keep`",
                     current->version, j->edit.name, policy, newest, j->edit.name, newest);
}

static int reopen(struct edit_job *j, struct err *err)
{
    struct buf out;
    buf_init(&out, OUTPUT_MAX);
    int rc = edit_and_report(j, &out, err);
    if (rc == 0 || rc == ERR_APPROVALS)
        warn_of_other_policy(j);
    return edit_publish_finish(j, rc, err, &out);
}

/* ---- the commands */

static const char notes[] =
    "If the command reopens a version with weaker rules than a later one, the policy role must sign too. The command "
    "then prints an id, and the holders of that role run `enfilade change sign ID` on their own machines.\n"
    "\n" USER_KEY_HELP;
static const char exit_codes[] =
    "0 done, 1 internal, 2 usage, no such version or nothing to undo, 3 it waits for the policy role (error "
    "`approvals`), was refused, or a present reader could not open the version, 4 too few nodes answer.";

static int run_restore(void *arguments, struct operands operands, struct err *err)
{
    struct edit_job *j = arguments;
    j->edit.kind = EDIT_RESTORE;
    j->edit.name = operands.at[0];
    if (j->version != NULL && j->adopted != NULL)
        return err_set(err, ERR_USAGE, "secret restore: give either --from or --adopt");
    if (j->earlier != NULL && j->adopted == NULL)
        return err_set(err, ERR_USAGE, "secret restore: --earlier needs --adopt");

    if (j->adopted != NULL)
        TRY(cli_value(text_u64(j->adopted, "--adopt", 1, INT64_MAX, &j->edit.version, err), err));
    if (j->version != NULL)
        TRY(cli_value(text_u64(j->version, "--from", 1, INT64_MAX, &j->edit.version, err), err));
    return reopen(j, err);
}

static const struct command_option restore_options[] = {
    OPTION_TEXT(struct edit_job, version, "from", "VERSION",
                "Make this version and all later ones readable, whenever they were removed."),
    OPTION_TEXT(struct edit_job, adopted, "adopt", "VERSION",
                "Sign this version, which is set aside because its signer has left the team. `secret history` shows "
                "who signed it and when. You cannot see its value, so if in doubt, put a new one instead."),
    EARLIER_ROW(struct edit_job, earlier),
    NAMED_OUTAGE_ROW(struct edit_job, allows_outage),
    EDIT_ROWS,
};

static const char restore_description[] =
    "This works until the nodes delete the versions; `enfilade secret history NAME` shows when that is. A value that "
    "was stored after the removal stays current.\n"
    "\n"
    "After a takeover of a prefix, its new owner can reopen the version that was current before the former owner "
    "removed the secret. That always needs the policy role.";

const struct command command_secret_restore = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct edit_job, restore_options),
    .description = restore_description,
    .notes = notes,
    .example = "enfilade secret restore shop/db",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run_restore,
};

static int run_rollback(void *arguments, struct operands operands, struct err *err)
{
    struct edit_job *j = arguments;
    j->edit.kind = EDIT_ROLLBACK;
    j->edit.name = operands.at[0];
    TRY(cli_value(text_u64(operands.at[1], "VERSION", 1, INT64_MAX, &j->edit.version, err), err));
    return reopen(j, err);
}

static const struct command_option rollback_options[] = {
    OPTION_FLAG(struct edit_job, edit.restores, "restore",
                "If the version is removed or withdrawn, make it and all later ones readable again."),
    NAMED_OUTAGE_ROW(struct edit_job, allows_outage),
    EDIT_ROWS,
};

static const char rollback_description[] =
    "`enfilade secret history NAME` shows the versions. Nobody reads the value, and no new version is created. The "
    "version stays current until the next `put` or `rollback`. The other versions stay readable with `get --version`.";

const struct command command_secret_rollback = {
    .operands = "NAME VERSION",
    .operands_min = 2,
    .operands_max = 2,
    COMMAND_OPTIONS(struct edit_job, rollback_options),
    .description = rollback_description,
    .notes = notes,
    .example = "enfilade secret rollback shop/db 3",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run_rollback,
};
