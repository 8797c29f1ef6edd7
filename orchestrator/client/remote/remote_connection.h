/* remote_connection: sends one round of requests to several nodes, and collects their answers. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_CONNECTION_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_CONNECTION_H

#include "orchestrator/client/remote/remote_private.h"

#define REMOTE_FETCH_GRACE_MS 2000u /* for a node that may be the only one with a document, or may be stalling */
#define REMOTE_TRANSFER_MS 20000u   /* the limit for answers of several megabytes */

struct remote_round {
    const struct message *const *questions; /* one for each node, or NULL for a node that is not asked */
    const struct message *question;         /* without `questions`: for all voters */
    const struct remote_node *only;         /* with `question`: only this node is asked; the others keep their state */
    enum message_type expected;
    /* After this many positive answers, or once that has become impossible, the others get a grace period. */
    size_t need;
    bool waits_for_all;             /* there is no grace period when `need` has become impossible */
    bool counts_refusals;           /* every answer counts as positive */
    const struct document *revoker; /* the answers of nodes that this status revokes do not count; may be NULL */
    unsigned grace_ms, limit_ms;    /* 0: the usual */
};

/* Sets `answer` or `err` of each node that is asked, and clears both for the others. Returns the number of answers. */
size_t remote_round_run(struct remote *r, const struct remote_round *round);
/* Makes sure that there is a Login that is valid for a while. Every round does this too. */
MUST_CHECK int remote_connection_prepare_login(struct remote *r, struct err *err);
/* Closes all connections. The next Login is that of the host's node if `borrows` is set, and otherwise the key's. */
void remote_connection_log_in_again(struct remote *r, bool borrows);
/* Turns the code in a Posted into the node's error. Returns that code. */
int remote_connection_set_error(struct remote_node *n, const struct msg_posted *posted);

/* `entry` is borrowed. Returns NULL if memory runs out. */
struct remote_node *remote_node_new(struct remote *r, const struct roster_node *entry);
void remote_node_free(struct remote_node *n); /* NULL is fine */
/* Passes the current root to the backends of the keys, if the remote has any. */
void remote_connection_tell_root(const struct remote *r);

#endif
