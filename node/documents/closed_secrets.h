/* closed_secrets: counts the published secrets that cannot be opened under the current documents, even if all nodes
 * work.
 *
 * It checks the envelopes in memory, a few on each tick, and logs the secrets that it finds. */
#ifndef ENFILADE_NODE_DOCUMENTS_CLOSED_SECRETS_H
#define ENFILADE_NODE_DOCUMENTS_CLOSED_SECRETS_H

#include "node/base/node.h"
#include "node/documents/log_once.h"

struct closed_secrets_scan {  /* begins zeroed */
    uint8_t inputs[HASH_LEN]; /* a hash of the documents at the start of the last scan */
    size_t next, count;       /* the next envelope to check; how many before it are closed */
    bool is_running;
    struct log_once logged;
};

/* Call this about once a second on the loop. It sets n->closed_count at the end of each scan. */
void closed_secrets_tick(struct closed_secrets_scan *c, struct node *n);

#endif
