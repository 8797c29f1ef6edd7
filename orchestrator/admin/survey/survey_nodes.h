/* survey_nodes: asks all nodes for their state, and decides which of them serve workloads. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_SURVEY_NODES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_SURVEY_NODES_H

#include "common/admission/closure.h"
#include "orchestrator/admin/survey/survey.h"

/* Synchronises the remote, and fills the survey's documents, nodes and signer. The errors are survey_take's. */
MUST_CHECK int survey_nodes_take(struct survey *s, const struct cli_list *without, struct err *err);
/* A quick form of survey_nodes_take for a command that has just synchronised the remote and must not wait. It fills
 * only the documents and the nodes' states. A node that was silent or is slow counts as serving unless its peers know
 * of a fault.
 *
 * It costs no round trip if survey_nodes_ask_early was called before that remote_sync, and it leaves each
 * remote_node.err as it was. Errors: ERR_NOMEM, ERR_DOCUMENTS. */
MUST_CHECK int survey_nodes_take_brief(struct survey *s, struct err *err);
void survey_nodes_ask_early(struct remote *r);
void survey_nodes_done(struct survey *s);

const struct survey_node *survey_nodes_find(const struct survey *s, const char *name); /* NULL if unknown */
/* Returns what `from` says of its connection to `to`, such as "connected" or "lost". It is empty if it says nothing. */
struct bytes survey_nodes_link(const struct survey_node *from, const struct survey_node *to);
const char *survey_nodes_state_name(enum survey_node_state state);        /* "serving" */
const char *survey_nodes_documents_name(enum survey_documents documents); /* "current" */
const char *survey_nodes_role_name(const struct survey_node *n);          /* "hsm" or "config" */
/* Returns why `mirror` would not cosign the log of `author` even when connected, or an empty text. */
struct bytes survey_nodes_no_cosign(const struct survey_node *author, const struct survey_node *mirror);
struct closure_list survey_nodes_closures(const struct survey_node *n); /* n may be NULL */

#endif
