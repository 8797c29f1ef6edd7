/* jwks: reads the signing keys of an issuer from a JSON Web Key Set (RFC 7517). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_ISSUER_JWKS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_ISSUER_JWKS_H

#include "common/evidence/issuer_keys.h"
#include "common/evidence/verification.h"

#define JWKS_MAX ((size_t)1 << 20) /* bytes */

/* Sets to->keys and to->count. It skips keys that are meant for encryption, and refuses the whole set if any other key
 * is unusable. q owns the keys, and receives the error: ERR_CONFIG or ERR_NOMEM. */
MUST_CHECK int jwks_read(struct verification *q, struct bytes file, struct issuer_keys *to);

#endif
