/* withdrawn: tells the signer of a status what --withdraw-older withdraws. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_WITHDRAWN_H
#define ENFILADE_ORCHESTRATOR_CLI_WITHDRAWN_H

#include "common/documents/shelf.h"

/* Call it while the shelf still has the previous status; documents is its folder, or NULL. Prints on stderr. Returns
 * pile_each_of's errors. ret_futile gets ERR_USAGE if no secret here was ever replaced: the caller writes the status,
 * which may have other things to say, and then fails with that. */
MUST_CHECK int withdrawn_tell(const struct shelf *s, const char *documents, struct err *ret_futile, struct err *err);

#endif
