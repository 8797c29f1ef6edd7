/* post_quantum: the node's ML-KEM key. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_POST_QUANTUM_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_POST_QUANTUM_H

#include "orchestrator/admin/host/host.h"

/* Prints a warning if h->me has an ML-KEM key that this host cannot use. */
void post_quantum_check_token(const struct host *h);
/* Generates the node's ML-KEM key unless it exists, and puts it into h->me. */
MUST_CHECK int post_quantum_add_key(struct host *h, struct err *err);

#endif
