/* audit: what the subcommands of `enfilade audit` share: their options, the code that runs each of them, and reading a
 * node's copy of a log. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_H

#include "common/ledger/checkpoint.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/base/config.h"
#include "orchestrator/cli/json.h"
#include "proto/message.h"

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

/* What audit_run loads for a subcommand. */
enum audit_needs {
    AUDIT_NEEDS_NODES,     /* client.yaml, and the documents only if it is connected */
    AUDIT_NEEDS_DOCUMENTS, /* client.yaml and the documents */
    AUDIT_NEEDS_TRUST,     /* both; with --policy neither, and shelf->config and shelf->shelf are NULL */
};

/* Does the work of a subcommand. Returns 0 or an error, and may set *ret_exit to an exit code other than 0. j is NULL
 * without --json. */
typedef int (*audit_work)(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                          struct err *err);

/* Loads what the command needs, does its work, and prints its JSON as one array. Returns what command.run returns. */
int audit_run(struct audit_given *g, struct operands operands, enum audit_needs needs, audit_work work,
              struct err *err);

const struct client_node *audit_node(const struct client_config *c, const char *name); /* NULL if unknown */

/* Returns the newest roster. If there is none, it sets *err to ERR_DOCUMENTS and returns NULL. */
const struct document *audit_roster(const struct loader *shelf, struct err *err);

/* One node's copy of a log. audit_read sets all members before it visits the first entry. */
struct audit_copy {
    /* The caller passes the range of the entries that it has already read, or an empty range. audit_read resumes after
     * those entries if the copy allows that. Otherwise it replaces the range by that of the entries that the node has
     * pruned. In both cases the range then covers all entries before the first one that is visited. */
    struct merkle_range *range;
    uint64_t minimum; /* the first entry that the node has */
    uint64_t size;    /* according to the checkpoint; UINT64_MAX if there is none */
    struct buf note;  /* the node's newest checkpoint of the log, unverified, or empty; the caller calls buf_done */
};

/* Gets each entry in order, with its index. A result other than 0 ends audit_read with that error. */
typedef int (*audit_visit)(void *arg, uint64_t index, struct bytes entry, struct err *err);

/* Reads the copy of the author's log that `holder` has, up to the size of the checkpoint. A copy that ends earlier is
 * not an error here, so the caller must compare the entries with the checkpoint. Errors: ERR_INTEGRITY if the node
 * skips an entry, and those of node_access_ask and `visit`. */
MUST_CHECK int audit_read(const struct client_node *holder, const char *author, audit_visit visit, void *arg,
                          struct audit_copy *io, struct err *err);
/* The two steps of audit_read. The first sets the members of *io, and the second visits the entries [from, end). */
MUST_CHECK int audit_read_head(const struct client_node *holder, const char *author, struct audit_copy *io,
                               struct err *err);
MUST_CHECK int audit_read_entries(const struct client_node *holder, const char *author, uint64_t from, uint64_t end,
                                  audit_visit visit, void *arg, struct err *err);

void audit_put_entry(struct json *j, const struct msg_entry *e);
void audit_print_entry(const struct msg_entry *e);
#define AUDIT_STR(b) (int)(b).len, (const char *)(b).p /* for %.*s */

#endif
