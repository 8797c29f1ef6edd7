/* reachable: which nodes answer on the port for workloads, and at which level. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_REACHABLE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_REACHABLE_H

#include "common/documents/document.h"

struct reachable_node {
    const struct roster_node *node; /* NULL: not asked */
    unsigned level;                 /* the result; 0: no answer with the roster's identity */
};

/* One TLS handshake with each node, all at once. ERR_NOMEM. */
MUST_CHECK int reachable_ask(struct reachable_node *nodes, size_t count, uint64_t limit_ms, struct err *err);

#endif
