/* status_withdrawal: withdraws versions through the signer service, in a network that has no owner records yet. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_STATUS_WITHDRAWAL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_STATUS_WITHDRAWAL_H

#include "orchestrator/admin/remote/remote.h"

struct status_withdrawal {
    struct remote *remote; /* with the owner's key */
    const char *name;      /* of the secret, for messages */
    struct withdrawal row;
    size_t fewest_nodes; /* that could open one of the versions together */
    uint64_t timeout_ms;
    bool is_quiet;
};

/* Returns when the nodes that lack the withdrawal are too few to open the secret. remote_node.err names them.
 * ERR_UNAVAILABLE: the signer service or too many nodes do not answer, and the request stays pending. */
MUST_CHECK int status_withdrawal_run(const struct status_withdrawal *w, struct err *err);

#endif
