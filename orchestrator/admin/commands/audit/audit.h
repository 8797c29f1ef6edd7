/* audit: what the subcommands of `enfilade audit` share: their options, and the code that runs each of them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_H

#include "common/base/macros.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/base/config.h"
#include "orchestrator/cli/json.h"
#include "proto/message.h"

/* What audit_run loads for a subcommand. */
enum audit_needs {
    AUDIT_NEEDS_NODES,     /* client.yaml, and the documents only if it is connected */
    AUDIT_NEEDS_DOCUMENTS, /* client.yaml and the documents */
    AUDIT_NEEDS_TRUST,     /* both; with --policy neither, and shelf->config and shelf->shelf are NULL */
};

struct audit_given;

/* Does the work of a subcommand. Returns 0 or an error, and may set *ret_exit to an exit code other than 0. j is NULL
 * without --json. */
typedef int (*audit_work)(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                          struct err *err);

/* The options and operands of a subcommand. */
struct audit_given {
    const char *config, *key, *from, *count, *node, *author, *entry, *out, *roster;
    const char *since, *until, *device, *operation, *secret, *outcome, *state, *use, *digest, *quorum;
    const char *subject, *signer, *signature;
    const char *policy, *proof, *root;
    struct cli_list policies, without, event_logs;
    bool json, pairs, all, is_offline;
    struct operands words;
    const char *cursor;
    bool follows, has_heartbeat;
    enum audit_needs needs; /* these two are for audit_run_command, from the command's `defaults` */
    audit_work work;
};

#define AUDIT_NODE_ROWS                                                                                                \
    OPTION_CONFIG(struct audit_given, config),                                                                         \
        OPTION_TEXT(struct audit_given, key, "key", "KEY", "Log in at the nodes with this key."),                      \
        OPTION_FLAG(struct audit_given, is_offline, "offline",                                                         \
                    "Use the documents that were fetched last, and contact no node.")
#define AUDIT_ROWS AUDIT_NODE_ROWS, OPTION_JSON(struct audit_given, json)
#define AUDIT_POLICY_ROW                                                                                               \
    OPTION_LIST(struct audit_given, policies, "policy", "FILE",                                                        \
                "Verify offline against this C2SP tlog-policy and its quorum. Can be repeated.")
#define AUDIT_WITHOUT_ROW                                                                                              \
    OPTION_LIST(struct audit_given, without, "without", "NODE",                                                        \
                "Accept that the log of this node is missing. Can be repeated.")
extern const char audit_notes[]; /* for the help of every command */

/* Loads what the command needs, does its work, and prints its JSON as one array. Returns what command.run returns. */
int audit_run(struct audit_given *g, struct operands operands, enum audit_needs needs, audit_work work,
              struct err *err);
int audit_run_command(void *arguments, struct operands operands, struct err *err);

#endif
