/* recent_refusals: remembers for ten seconds the inputs that an approver has refused.
 *
 * GnuPG repeats a failed signature at once, which would ask the approvers again. The caller must hold its lock. */
#ifndef ENFILADE_ORCHESTRATOR_PKCS11_RECENT_REFUSALS_H
#define ENFILADE_ORCHESTRATOR_PKCS11_RECENT_REFUSALS_H

#include "common/base/bytes.h"
#include "common/base/err.h"

/* Returns true, with the error of the refusal, if this input to the key of this name was refused recently. */
bool recent_refusals_find(const char *name, struct bytes input, struct err *ret);
void recent_refusals_add(const char *name, struct bytes input, const struct err *why);

#endif
