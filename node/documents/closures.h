/* closures: finds the stages that no workload can pass at this node, whatever evidence it brings.
 *
 * It takes every factor as met unless the node's documents or collateral rule that out, so it never reports a stage
 * that somebody can pass. Halts and expired documents are not its subject. */
#ifndef ENFILADE_NODE_DOCUMENTS_CLOSURES_H
#define ENFILADE_NODE_DOCUMENTS_CLOSURES_H

#include "common/admission/closure.h"
#include "node/base/node.h"

#define CLOSURES_MAX 1024u /* as in proto/shape.c */

MUST_CHECK int closures_open(struct node *n); /* sets n->closures; ERR_NOMEM */
void closures_close(struct node *n);

/* Evaluates the policies again if an input has changed or expired. The list is valid until the loop goes on. */
struct closure_list closures_current(const struct node *n);

#endif
