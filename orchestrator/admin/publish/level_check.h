/* level_check: asks the roster's nodes whether they support the level of the next status. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_LEVEL_CHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_LEVEL_CHECK_H

#include "orchestrator/admin/publish/renew.h"
#include "orchestrator/base/config.h"

/* Call this before a status with these changes is signed. It blocks for at most 20 s and needs no device
 * certificate. `config` is as for node_probe_run.
 *
 * If the level rises, it asks all nodes that are not revoked or halted. In a network above level 1, it also asks
 * nodes whose revocation or halt is lifted, because an older release would not see the revocations in a status's
 * parts. If such a node does not answer, that is only a warning.
 *
 * ERR_VERSION names the older nodes, and ERR_UNAVAILABLE those that did not answer. ERR_USAGE: the level would fall. */
MUST_CHECK int level_check_nodes(const struct client_config *config, const struct shelf *s,
                                 const struct renew_changes *changes, struct err *err);

#endif
