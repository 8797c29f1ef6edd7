/* withdrawn: tells the signer of a status what --withdraw-older withdraws. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_WITHDRAWN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_WITHDRAWN_H

#include "common/documents/shelf.h"

/* Call it while the shelf still has the previous status; documents is its folder, or NULL. Prints on stderr, a warning
 * if nothing is withdrawn. pile_each_of's errors. */
MUST_CHECK int withdrawn_tell(const struct shelf *s, const char *documents, struct err *err);

#endif
