/* board_client: an approver's connections to all HSM nodes of the roster, and the newest Board of each.
 *
 * Calls block, and run the loop meanwhile. Nothing that a node says is believed here: inbox.h judges it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_BOARD_CLIENT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_BOARD_CLIENT_H

#include "common/documents/approval.h"
#include "orchestrator/admin/approve/user_key.h"
#include "orchestrator/documents/depot.h"
#include "orchestrator/documents/depot_parts.h"

#define BOARD_CLIENT_NODES_MAX 1024u

struct board_node { /* one node */
    name_text node;
    struct message *board; /* NULL: it is not connected. Changes in board_client_update only */
    struct err why;        /* of that, or of the last Post; code 0: that was taken */

    /* board_client.c's */
    struct board_client *client;
    struct dial *dial;
    struct message *newer;
    bool has_brought_parts;
    enum message_type awaited; /* 0: nothing */
    uint64_t due_ms, pause_ms; /* of the next dial */
};

struct board_client {
    uv_loop_t *loop;
    struct depot *depot;
    const struct client_config *config;
    const struct user_key *user_key;
    struct board_node *nodes[BOARD_CLIENT_NODES_MAX];
    size_t count;

    /* board_client.c's */
    uint8_t pass[ED25519_SIGNATURE_LEN];
    uint64_t pass_ends_ms;
    bool is_asking, is_quiet;
};

/* Dials who is not connected (in_haste: but for those that failed a moment ago), waits for their answers, and takes the
 * newest Boards. The pen's errors; when nobody answers, the reason that says most. */
MUST_CHECK int board_client_update(struct board_client *r, bool respects_backoff, struct err *err);
void board_client_wait(struct board_client *r); /* until there is news, or somebody is to be dialled again */
void board_client_close(struct board_client *r);
struct board_node *board_client_find(const struct board_client *r, const char *node); /* NULL */

/* What it sends is offered to the depot. */
void board_client_fetch(struct board_node *s, struct msg_document_want *wants, size_t count);
/* Those that are needed and missing, as far as this node has them. */
void board_client_fetch_parts(struct board_node *s, const struct depot_parts *needs);
/* To all of these at once. Returns how many have it on their disks; `why` of the others says why not. */
size_t board_client_post(struct board_client *r, const struct approval *a, struct board_node *const *to, size_t count);

#endif
