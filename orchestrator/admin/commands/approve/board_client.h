/* board_client: keeps an approver's connections to all HSM nodes, and the newest Board message of each.
 *
 * A Board lists a node's pending requests and the approvals that it has stored. All calls block, and run the loop
 * meanwhile. Nothing is verified here: inbox.h does that. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_BOARD_CLIENT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_BOARD_CLIENT_H

#include "common/documents/approval.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/documents/depot.h"
#include "orchestrator/documents/depot_parts.h"

#define BOARD_CLIENT_NODES_MAX 1024u

struct board_node { /* one node */
    name_text node;
    struct message *board; /* NULL if not connected; changes only in board_client_update */
    struct err why;        /* why it is not connected, or why the last Post failed; code 0 if it was stored */

    /* private to board_client.c */
    struct board_client *client;
    struct dial *dial;
    struct message *newer;
    bool has_brought_parts;
    enum message_type awaited; /* the answer that we wait for, or 0 */
    uint64_t due_ms, pause_ms; /* when to reconnect, and the next back-off */
};

struct board_client {
    uv_loop_t *loop;
    struct depot *depot;
    const struct client_config *config;
    const struct user_key *user_key;
    struct board_node *nodes[BOARD_CLIENT_NODES_MAX];
    size_t count;
    bool has_reached_node; /* one has shown the identity that the roster gives it */

    /* private to board_client.c */
    struct signature pass;
    uint64_t pass_ends_ms;
    bool is_asking, is_quiet;
};

/* Connects to the nodes that are not connected, waits for their answers, and makes the newest Boards current. With
 * respects_backoff it skips nodes that failed a moment ago. Returns the errors of user_key_sign or, if no node
 * answers, the most informative failure. */
MUST_CHECK int board_client_update(struct board_client *r, bool respects_backoff, struct err *err);
/* Blocks until a Board arrives, it is time to reconnect to a node, or input_fd is readable. That may be -1. */
void board_client_wait(struct board_client *r, int input_fd);
void board_client_close(struct board_client *r);
struct board_node *board_client_find(const struct board_client *r, const char *node); /* NULL if unknown */

/* Asks a node for documents, and offers what it sends to the depot. */
void board_client_fetch(struct board_node *s, struct msg_document_want *wants, size_t count);
/* Fetches the needed parts that are missing, as far as this node has them. */
void board_client_fetch_parts(struct board_node *s, const struct depot_parts *needs);
/* Sends the approval to these nodes in parallel. Returns how many have stored it. For the others, `why` has the
 * reason. */
size_t board_client_post(struct board_client *r, const struct approval *a, struct board_node *const *to, size_t count);

#endif
