/* host_config: node.yaml, tokend.yaml and operator.yaml of a host.
 *
 * Only the keys that name the node or a place on the host are read or set. All other lines stay as
 * the operator wrote them, and their own programs judge them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_HOST_CONFIG_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_HOST_CONFIG_H

#include "orchestrator/admin/node/host.h"

struct host_token { /* of tokend.yaml; "": absent */
    struct path pin, log_pin, softhsm, identity, socket, module;
    char tag_profile[24];
};

/* ERR_USAGE when the node has moved away from this host. */
MUST_CHECK int host_config_check_here(const struct host *h, struct err *err);
/* Name, role and root hash from a node.yaml anywhere. */
MUST_CHECK int host_config_identify(struct host *h, const char *path, struct err *err);
/* The same, and the places, from this file in `etc`. ERR_USAGE: there is no node. */
MUST_CHECK int host_config_read(struct host *h, const char *file, struct err *err);
/* The tokend.yaml in this folder. ERR_CONFIG: it is another node's. */
MUST_CHECK int host_config_read_token(const struct host *h, const char *folder, struct host_token *ret,
                                      struct err *err);
/* ERR_USAGE unless the order's addresses say where to listen. */
MUST_CHECK int host_config_check_listen(const struct node_command *o, struct err *err);
/* The file of the same name in the folder `from` (NULL: a new one), with this host's places.
 * Writing node.yaml also makes an operator.yaml if there is none. */
MUST_CHECK int host_config_write_token(const struct host *h, const char *from, struct err *err);
MUST_CHECK int host_config_write(const struct host *h, const char *from, struct err *err);

#endif
