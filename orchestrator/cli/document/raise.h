/* raise: may the network's level be raised? Every node of the roster is asked what it reads. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RAISE_H
#define ENFILADE_ORCHESTRATOR_CLI_RAISE_H

#include "common/documents/shelf.h"

/* Blocks for seconds at most, and needs no device certificate. level 0, or the one in force: nobody
 * is asked. Revoked and halted nodes do not count. ERR_VERSION names the older nodes,
 * ERR_UNAVAILABLE those that did not answer; ERR_USAGE: below the level in force. */
MUST_CHECK int raise_check(const struct shelf *s, unsigned level, struct err *err);

#endif
