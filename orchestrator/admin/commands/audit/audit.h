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

/* X(option, bit): what a subverb may be given besides --config, --json, --help. */
#define AUDIT_VALUES(X)                                                                                                \
    X(from, 0x01)                                                                                                      \
    X(count, 0x02)                                                                                                     \
    X(node, 0x04)                                                                                                      \
    X(author, 0x08)                                                                                                    \
    X(entry, 0x10)                                                                                                     \
    X(out, 0x20)                                                                                                       \
    X(roster, 0x80)                                                                                                    \
    X(since, 0x200)                                                                                                    \
    X(until, 0x400)                                                                                                    \
    X(device, 0x800)                                                                                                   \
    X(operation, 0x1000)                                                                                               \
    X(outcome, 0x2000)                                                                                                 \
    X(state, 0x4000)                                                                                                   \
    X(use, 0x10000)                                                                                                    \
    X(digest, 0x20000)                                                                                                 \
    X(quorum, 0x100000)
enum audit_option {
#define AUDIT_BIT(option, bit) AUDIT_##option = (bit),
    AUDIT_VALUES(AUDIT_BIT)
#undef AUDIT_BIT
        AUDIT_policies = 0x40,
    AUDIT_pairs = 0x100,
    AUDIT_all = 0x8000,
    AUDIT_without = 0x40000,
    AUDIT_event_logs = 0x1000000
};

struct audit_given {
    const char *config, *key, *from, *count, *node, *author, *entry, *out, *roster;
    const char *since, *until, *device, *operation, *outcome, *state, *use, *digest, *quorum;
    struct cli_list policies, without, event_logs;
    bool json, pairs, all, is_offline;
    struct cli_list words;
};

/* A subverb: its words are counted, options that it does not take are refused, client.yaml (and the documents, when it
 * wants them) is loaded, its JSON is printed as one array. work returns 0 or an error; *ret_exit may be set to another
 * exit code than 0 for "done, but". */
struct audit_frame {
    size_t least, most;
    const char *usage; /* "audit show: …": begins with the words that were given */
    unsigned options;  /* enum audit_option, or'ed */
    bool documents;
    bool offline; /* with --policy no client.yaml is read: shelf->config and shelf->shelf are NULL */
    int (*work)(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit, struct err *err);
};
int audit_run(int argc, char **argv, const struct audit_frame *frame);
extern const char audit_help[]; /* of all subverbs */

int audit_verify(int argc, char **argv);
int audit_status(int argc, char **argv);
int audit_receipt(int argc, char **argv);
int audit_evidence(int argc, char **argv);
int audit_policy(int argc, char **argv);
int audit_report(int argc, char **argv);
int audit_lookup(int argc, char **argv);
int audit_export(int argc, char **argv);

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
