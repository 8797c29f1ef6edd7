/* closures: finds the stages and templates that no reader can pass at this node.
 *
 * The answers are those of common/admission/readers.h, together with the node's collateral. Halts and expired
 * documents are not its subject. */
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
