/* closed_secrets: counts the published secrets that the documents in force do not open, even if every node serves.
 *
 * It looks at the envelopes in memory, a few in each tick, and names each such secret in the log. */
#ifndef ENFILADE_NODE_DOCUMENTS_CLOSED_SECRETS_H
#define ENFILADE_NODE_DOCUMENTS_CLOSED_SECRETS_H

#include "node/base/node.h"
#include "node/documents/log_once.h"

struct closed_secrets_scan {  /* begins zeroed */
    uint8_t inputs[HASH_LEN]; /* of the scan under way, or of the last one */
    size_t next, count;       /* the envelope to look at next; the closed ones before it */
    bool is_running;
    struct log_once logged;
};

/* About every second, on the loop. Sets n->closed_count when a scan ends. */
void closed_secrets_tick(struct closed_secrets_scan *c, struct node *n);

#endif
