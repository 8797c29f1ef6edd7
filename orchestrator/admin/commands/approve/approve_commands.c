/* approve_commands: the options and help of `enfilade approve` and the commands below it. */
#include "orchestrator/admin/commands/approve/approve.h"

/* Every command accepts all of these, so that an approver can keep them in an alias. */
#define APPROVER_ROWS                                                                                                  \
    OPTION_TEXT(struct approve_run, options.comment, "comment", "TEXT",                                                \
                "Your comment, in any language. It is signed together with an answer."),                               \
        OPTION_TEXT(                                                                                                   \
            struct approve_run, key_source.key, "key", "FILE",                                                         \
            "Your Ed25519 key, in PEM or OpenSSH format, with or without a passphrase. If FILE is a .pub file, your "  \
            "ssh-agent signs. Default: $ENFILADE_APPROVER_KEY, or else the key of `enfilade connect`."),               \
        OPTION_TEXT(struct approve_run, key_source.module, "module", "FILE",                                           \
                    "Use a key in a PKCS#11 token instead, through this library."),                                    \
        OPTION_TEXT(struct approve_run, key_source.token, "token", "LABEL", "The token, if there are several."),       \
        OPTION_TEXT(struct approve_run, key_source.label, "key-label", "LABEL",                                        \
                    "The key in the token, if there are several."),                                                    \
        OPTION_TEXT(struct approve_run, key_source.pin_file, "pin-file", "FILE",                                       \
                    "Read the token's PIN from this file instead of asking for it."),                                  \
        OPTION_TEXT(struct approve_run, name, "name", "NAME", "Your name in the output of `approve key`."),            \
        OPTION_CONFIG(struct approve_run, config_path), OPTION_JSON(struct approve_run, as_json)

static const struct command_option options[] = {APPROVER_ROWS};

static const struct command_option list_options[] = {
    OPTION_FLAG(struct approve_run, watches, "watch",
                "Keep running and show each new request. On a terminal, also ask for your answer, and say how each "
                "request has ended. With --json, print "
                "one object per line."),
    OPTION_FLAG(struct approve_run, reports_changes, "changes",
                "With --watch, also report each change that waits for your signature. You need not be an approver. An "
                "auditor sees all changes that lack signatures."),
    OPTION_FLAG(struct approve_run, reports_endings, "endings",
                "With --watch, say how each request has ended even without a terminal. With --json, that adds objects "
                "of the kind `ending`, and the key `earlier_refusals` of a request."),
    APPROVER_ROWS,
};

static const struct command_option standing_options[] = {
    OPTION_TEXT(struct approve_run, options.secret, "secret", "NAME", "The secret's name, or its id."),
    OPTION_TEXT(struct approve_run, options.operation, "operation", "OP",
                "In place of --secret: the entry of `operations` in client.yaml, or an operation that has one secret."),
    OPTION_TEXT(struct approve_run, options.uses, "uses", "N", "Approve up to this many requests."),
    OPTION_TEXT(struct approve_run, options.until, "until", "TIME",
                "A time such as 2027-01-08T17:00:00Z, or a duration such as 4d."),
    OPTION_LIST(struct approve_run, options.devices, "workload", "NAME",
                "Limit the approval to this workload. Can be repeated."),
    OPTION_LIST(struct approve_run, options.devices, "device", "NAME", "Another name for --workload."),
    OPTION_TEXT(struct approve_run, options.stage, "stage", "NAME",
                "Select the stage, if several allow standing approvals."),
    OPTION_LIST(struct approve_run, options.nodes, "node", "NAME", "A member that counts the uses. Can be repeated."),
    APPROVER_ROWS,
};

static const char about_ids[] =
    "On a terminal, the command shows what you sign and asks you to confirm it, and a prefix of an ID is enough. "
    "Without a terminal, give the full ID. It is a hash of the session, the workload and the reason.";

const struct command command_approve = {
    COMMAND_OPTIONS(struct approve_run, list_options),
    .description =
        "Lists the requests that wait for you with their IDs, and the standing approvals. An auditor's key sees "
        "all requests, and cannot answer them. The client.yaml does not need to name a workload or operations.",
    .example = "enfilade approve --watch",
    .locks_memory = true,
    .run = approve_list,
};

const struct command command_approve_yes = {
    .operands = "ID",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct approve_run, options),
    .description = "Approves a request, or adds your signature to a standing approval.",
    .notes = about_ids,
    .example = "enfilade approve yes 3f9c1a7e5b20d864 --comment \"Agreed by phone\"",
    .locks_memory = true,
    .run = approve_yes,
};

const struct command command_approve_no = {
    .operands = "ID --comment TEXT",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct approve_run, options),
    .description = "The request's walk fails at once and shows your comment.",
    .notes = about_ids,
    .example = "enfilade approve no 3f9c1a7e5b20d864 --comment \"No deployment is planned\"",
    .locks_memory = true,
    .run = approve_no,
};

const struct command command_approve_show = {
    .operands = "ID",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct approve_run, options),
    .description = "ID names a request or a standing approval. The command signs no answer.",
    .example = "enfilade approve show 3f9c1a7e5b20d864",
    .locks_memory = true,
    .run = approve_show,
};

const struct command command_approve_standing = {
    .operands = "--secret NAME --uses N --until TIME --comment TEXT",
    COMMAND_OPTIONS(struct approve_run, standing_options),
    .description = "The policy's `approvals` factor must have the key `standing`, which limits the uses and the "
                   "lifetime. If it needs several approvers, the others add their signatures with `approve yes`.",
    .example = "enfilade approve standing --secret shop/disk --uses 3 --until 4d --comment \"Reboots this week\"",
    .locks_memory = true,
    .run = approve_standing,
};

const struct command command_approve_withdraw = {
    .operands = "ID",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct approve_run, options),
    .description =
        "ID is the standing approval's, as `enfilade approve` lists it. To refuse a single request, use `approve no`.",
    .notes = about_ids,
    .example = "enfilade approve withdraw 3f9c1a7e5b20d864",
    .locks_memory = true,
    .run = approve_withdraw,
};

const struct command command_approve_key = {
    .operands = "--name NAME",
    COMMAND_OPTIONS(struct approve_run, options),
    .description = "The command reads only your key. It needs no configuration and contacts no node.",
    .example = "enfilade approve key --name alice --key ~/.ssh/id_ed25519.pub",
    .locks_memory = true,
    .run = approve_key,
};
