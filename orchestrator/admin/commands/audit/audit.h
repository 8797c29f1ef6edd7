/* audit: what the subverbs of `enfilade audit` share: options, the frame around each, and the nodes' logs as they are
 * held. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_H

#include "common/ledger/checkpoint.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/base/config.h"
#include "orchestrator/cli/json.h"
#include "proto/message.h"

struct audit_given {
    const char *config, *key, *from, *count, *node, *author, *entry, *out, *roster;
    const char *since, *until, *device, *operation, *secret, *outcome, *state, *use, *digest, *quorum;
    struct cli_list policies, without, event_logs;
    bool json, pairs, all, is_offline;
    struct operands words;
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

enum audit_needs {
    AUDIT_NEEDS_NODES,     /* client.yaml, and the documents only if it is connected */
    AUDIT_NEEDS_DOCUMENTS, /* both */
    AUDIT_NEEDS_TRUST,     /* both, or with --policy neither: shelf->config and shelf->shelf are then NULL */
};
/* Returns 0 or an error, and may set *ret_exit to another exit code than 0. j is NULL without --json. */
typedef int (*audit_work)(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                          struct err *err);
/* Loads what the command needs, does its work, and prints its JSON as one array. Returns what command.run returns. */
int audit_run(struct audit_given *g, struct operands operands, enum audit_needs needs, audit_work work,
              struct err *err);

const struct client_node *audit_node(const struct client_config *c, const char *name); /* NULL */
const struct document *audit_roster(const struct loader *shelf, struct err *err);      /* NULL and ERR_DOCUMENTS */

/* A log as one node holds it; all is set before the first visit. */
struct audit_copy {
    /* Before: what the caller has already, or an empty one. Then: of all before the first entry that is visited. That
     * is the caller's if the copy can go on from there, else the range of what was pruned. */
    struct merkle_range *range;
    uint64_t minimum; /* the first entry that the node has */
    uint64_t size;    /* of the note; UINT64_MAX without one */
    struct buf note;  /* the newest checkpoint the node has of it, unverified (empty: none); buf_done */
};
/* visit is told every entry in order, with its index; non-zero ends with that error. Entries beyond the note are not
 * visited, and a node that ends before it is not refused here: compare. ERR_INTEGRITY: the node skips an entry; errors
 * of control_ask and visit. */
typedef int (*audit_visit)(void *arg, uint64_t index, struct bytes entry, struct err *err);
MUST_CHECK int audit_read(const struct client_node *holder, const char *author, audit_visit visit, void *arg,
                          struct audit_copy *io, struct err *err);

void audit_put_entry(struct json *j, const struct msg_entry *e);
void audit_print_entry(const struct msg_entry *e);
#define AUDIT_STR(b) (int)(b).len, (const char *)(b).p /* for %.*s */

#endif
