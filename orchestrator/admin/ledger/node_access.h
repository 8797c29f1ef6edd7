/* node_access: sends an auditor's request to a node, over its control socket or over the network.
 *
 * A node that has a control socket in client.yaml is asked there. With a connected configuration, every other node of
 * the roster is asked through the loader's remote. A process runs only one command, so this module keeps the remote in
 * a static variable. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_NODE_ACCESS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_NODE_ACCESS_H

#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/cli/cli.h"

/* If l has a remote, this adds the roster's nodes to l->config->nodes, except revoked ones and those in `without`. Call
 * node_access_close before loader_close, also after a failure. The error is the reason why no node lets this user in.
 */
MUST_CHECK int node_access_open(struct loader *l, const struct cli_list *without, struct err *err);
void node_access_close(void);

const struct client_node *node_access_find(const struct client_config *c, const char *name); /* NULL if unknown */
bool node_access_is_connected(void);
bool node_access_exists(const struct client_node *n); /* is there a way to ask it? */
/* Returns true once a node has refused a request because the key is not an auditor's. */
bool node_access_was_refused(void);
/* Returns the user's key if the nodes answer it as an owner who is not an auditor, or else NULL. */
const uint8_t *node_access_owner(void);

/* Forgets earlier failures, and counts those nodes as unreachable that have failed in the remote's last round. */
void node_access_skip_failed(void);

/* As control_ask and control_get. A node that could not be reached over the network is not tried again. */
MUST_CHECK int node_access_ask(const struct client_node *n, const struct message *question, enum message_type expected,
                               struct message **ret_answer, struct err *err);
struct message *node_access_get(const struct client_node *n, enum message_type type, enum message_type expected,
                                struct err *err);
/* Returns NULL if the node does not answer. The caller verifies the documents. */
struct message *node_access_documents(const struct client_node *n, struct msg_document_want *wants, size_t count);
/* The `ask` of a denials_reader whose node is a struct client_node. */
MUST_CHECK int node_access_ask_denials(const void *node, const struct message *question, struct message **ret_answer,
                                       struct err *err);

#define NODE_ACCESS_OWN_ONLY "an owner sees workloads, secrets and the reasons for denials only for their own secrets"
#define NODE_ACCESS_REFUSED                                                                                            \
    "the nodes show workloads, secrets and the reasons for denials only to an auditor or a holder of a root key, and " \
    "to a secret's owner"

#endif
