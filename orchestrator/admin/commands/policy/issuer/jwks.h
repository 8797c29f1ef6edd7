/* jwks: reads the signing keys of an issuer from a JSON Web Key Set (RFC 7517). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_ISSUER_JWKS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_ISSUER_JWKS_H

#include "common/evidence/issuer_keys.h"
#include "common/evidence/verification.h"

#define JWKS_MAX ((size_t)1 << 20) /* bytes */

#define JWKS_SKIPPED_MAX 256u

struct jwks_skipped {
    struct jwks_skip {
        size_t number; /* the key's position in the set, from 1 */
        const char *why;
    } at[JWKS_SKIPPED_MAX];
    size_t count;
};

/* Sets to->keys and to->count. It skips keys that cannot verify tokens (RFC 7517, section 5), and refuses a set that
 * has no other key, or has a private key. q owns the keys, and receives the error: ERR_CONFIG or ERR_NOMEM. */
MUST_CHECK int jwks_read(struct verification *q, struct bytes file, struct issuer_keys *to,
                         struct jwks_skipped *ret_skipped);

#endif
