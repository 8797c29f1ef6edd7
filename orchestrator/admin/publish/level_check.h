/* level_check: asks the roster's nodes whether they and the signer services support the level of the next status. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_LEVEL_CHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_LEVEL_CHECK_H

#include "orchestrator/admin/publish/renew.h"
#include "orchestrator/admin/remote/remote.h"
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

/* ERR_VERSION: this signer service runs a release below that level, or cannot renew the status. */
MUST_CHECK int level_check_signer(const struct msg_signer *signer, uint64_t level, struct err *err);
bool level_check_is_signer_old(const struct msg_signer *signer, uint64_t level); /* the first of those causes */
/* The same for every signer service that a node has listed at the last remote_sync. */
MUST_CHECK int level_check_signers(const struct remote *r, unsigned level, struct err *err);

#endif
