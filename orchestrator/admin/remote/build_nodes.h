/* build_nodes: sends build statements to the nodes of a network, and reads them back. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_BUILD_NODES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_BUILD_NODES_H

#include "common/evidence/build_statement.h"
#include "orchestrator/client/remote/remote.h"

struct build_login { /* the options with which a person or a build job reaches the nodes */
    const char *config, *invitation, *key;
    struct user_key own_key; /* opened only with an invitation; close it after the remote */
};

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): `member` is a member's name */
#define BUILD_LOGIN_OPTIONS(type, member) \
    OPTION_TEXT(type, member.key, "key", "KEY", "Your key. Default: the configuration's."), \
    OPTION_TEXT(type, member.invitation, "invitation", "TEXT", \
                "Reach the network by this invitation, without a configuration or any other state."), \
    OPTION_CONFIG(type, member.config)
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

MUST_CHECK int build_nodes_connect(struct build_login *login, struct remote **ret, struct err *err);

/* Returns false unless the item is a statement of this network with a valid signature. *ret borrows the item. */
bool build_nodes_read(const struct remote *r, const struct msg_piece *item, struct build_statement *ret);
/* Looks for a statement with the signer, name, format and version of `s`. If it has the same values and expiry, its
 * note is appended to ret_note, unless that is NULL. Returns ERR_EQUIVOCATION if it has other values. */
MUST_CHECK int build_nodes_find_same(struct remote *r, const struct build_statement *s, struct buf *ret_note,
                                     struct err *err);
/* Makes the same check if this file of collateral is one statement. Each node checks that too, but a node that has
 * missed the published statement would accept the conflicting values. */
MUST_CHECK int build_nodes_check_file(struct remote *r, struct bytes file, struct err *err);
/* Sends the statement to all nodes. Returns 0 only if every node has stored it, and otherwise the others' reason. */
MUST_CHECK int build_nodes_publish(struct remote *r, struct bytes note, size_t *ret_stored, struct err *err);

/* ---- reading the statements of one node */

struct build_series {
    struct remote *remote;
    struct remote_node *node;
    const char *name; /* from build_statement_series */
    const struct note_key *signer;
};
typedef void (*build_visit)(void *arg, const struct build_statement *b, const struct note_key *signer);

/* Connects, and chooses the named node or else the first one that answers. Close *ret also after a failure. */
MUST_CHECK int build_nodes_open(struct build_login *login, const char *node, struct remote **ret,
                                struct remote_node **ret_node, struct err *err);
/* Visits the verified statements of a series. */
MUST_CHECK int build_nodes_each(const struct build_series *s, build_visit visit, void *arg, struct err *err);
/* Returns "valid", "revoked" or "expired". */
const char *build_nodes_state(const struct remote *r, const struct build_statement *b);

#endif
