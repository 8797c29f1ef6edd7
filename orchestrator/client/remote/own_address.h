/* own_address: finds where this host reaches the node that it runs itself.
 *
 * Behind a NAT without loopback, the roster's address works for everybody except the node's own host. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_OWN_ADDRESS_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_OWN_ADDRESS_H

#include "common/net/address.h"
#include "orchestrator/base/config.h"
#include "orchestrator/client/path.h"

/* A command that acts on a host connects through an invitation, without a configuration. This tells the whole process
 * that host's node, its address in the roster or "", and its node.yaml. */
void own_address_set_host(const char *node, const char *address, struct path config);

/* `node` is a name, or an invitation's address. If it is this host's node, and its node.yaml has the line `listen` as
 * our commands write it, ret is the first address there, with loopback in place of a wildcard. Otherwise ret is "".
 * `config` may be NULL. */
void own_address_find(const struct client_config *config, const char *node, char ret[ADDRESS_TEXT_MAX]);

#endif
