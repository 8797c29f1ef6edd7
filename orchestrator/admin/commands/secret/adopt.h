/* adopt: finds the versions that the nodes have set aside because their signer has left, and lets a holder sign one. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_ADOPT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_ADOPT_H

#include "orchestrator/admin/commands/secret/edit_publish.h"

/* For a secret without a current version, finds the highest version that is set aside and that no holder has removed
 * or withdrawn since. *ret is 0 if there is none, or if the secret has a current version. */
MUST_CHECK int adopt_find_set_aside(struct remote *r, const struct named *n, const struct remote_secret *held,
                                    uint64_t *ret, struct err *err);
/* Publishes version j->edit.version with the signature of the remote's key, and then sets j->held and j->state.
 * ERR_NOT_FOUND if no such version is set aside. */
MUST_CHECK int adopt_version(struct edit_job *j, struct err *err);

#endif
