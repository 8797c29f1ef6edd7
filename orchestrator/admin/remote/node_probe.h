/* node_probe: finds out which nodes answer on the port for workloads. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_NODE_PROBE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_NODE_PROBE_H

#include "orchestrator/base/config.h"

struct node_probe {
    const struct roster_node *node; /* NULL: not asked */
    const char *address;            /* NULL: its addresses for workloads */
    bool has_answered;              /* the result: it has shown the roster's identity */
    struct err too_old;             /* ERR_VERSION if it runs a release that this one refuses; otherwise code 0 */
    bool clocks_differ;             /* its certificate is not valid at this host's time */
    bool has_no_address;            /* this host could not look up its name */
    bool is_silent;                 /* nothing has answered, not even by refusing the connection */
};

/* Makes one TLS handshake with each node, in parallel. `config` names the proxy; if it is NULL, the environment does.
 * The lookup of a host name does not count against limit_ms. ERR_NOMEM. */
MUST_CHECK int node_probe_run(const struct client_config *config, struct node_probe *nodes, size_t count,
                              uint64_t limit_ms, struct err *err);

#endif
