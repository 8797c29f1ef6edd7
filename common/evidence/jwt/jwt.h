/* jwt: declares the text with which a signed token is bound to a visit. */
#ifndef ENFILADE_EVIDENCE_JWT_H
#define ENFILADE_EVIDENCE_JWT_H

#include <stdint.h>

#define JWT_AUDIENCE "enfilade" /* of a token that has the binding in its nonce */
#define JWT_BIND_LEN 64
#define JWT_BINDING_MAX (sizeof(JWT_AUDIENCE ":") + 43)

/* Writes "enfilade:" and SHA-256(bind) in base64url. Its 52 characters fit the limits of all known issuers. */
void jwt_binding(const uint8_t bind[JWT_BIND_LEN], char ret[JWT_BINDING_MAX]);

#endif
