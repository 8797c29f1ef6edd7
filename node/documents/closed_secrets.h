/* closed_secrets: counts the published secrets that cannot be opened under the current documents, even if all nodes
 * work.
 *
 * It checks the envelopes in memory, a few on each tick, and logs the secrets that it finds. A new envelope costs one
 * check, because the other results are kept until a different kind of document changes. */
#ifndef ENFILADE_NODE_DOCUMENTS_CLOSED_SECRETS_H
#define ENFILADE_NODE_DOCUMENTS_CLOSED_SECRETS_H

#include "node/base/node.h"
#include "node/documents/log_once.h"

#define CLOSED_SECRETS_SLOTS (2u * SHELF_ENVELOPES_MAX)

struct closed_secrets_result {
    uint64_t key; /* the beginning of the envelope's hash; 0: the slot is empty */
    bool is_closed;
};

struct closed_secrets_scan {  /* begins zeroed */
    uint8_t inputs[HASH_LEN]; /* a hash of the documents other than envelopes that the results depend on */
    struct closed_secrets_result results[2][CLOSED_SECRETS_SLOTS]; /* hash tables, for this tick and for the last */
    unsigned current;
    /* A cheaper hash that also covers the envelopes. While it stays the same, a tick does nothing. */
    uint8_t seen[HASH_LEN];
    size_t logged_count; /* since the inputs changed */
    bool is_running;     /* some envelopes have no result yet */
    struct log_once logged;
};

/* Call this about once a second on the loop. It sets n->closed_count at the end of each scan. */
void closed_secrets_tick(struct closed_secrets_scan *c, struct node *n);

#endif
