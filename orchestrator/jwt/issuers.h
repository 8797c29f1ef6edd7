/* issuers: asks a platform for evidence that is bound to one visit. */
#ifndef ENFILADE_ORCHESTRATOR_JWT_ISSUERS_H
#define ENFILADE_ORCHESTRATOR_JWT_ISSUERS_H

#include "common/evidence/verification.h"

struct issuer_options { /* each is NULL for the platform's default */
    const char *server, *credentials, *socket, *ca;
};

struct issuer {
    const char *name;
    /* q owns the token, and receives the error: ERR_CONFIG, ERR_UNAVAILABLE or ERR_NOMEM. */
    MUST_CHECK int (*ask)(struct verification *q, const struct issuer_options *o, const char *binding,
                          struct bytes *ret_token);
};
const struct issuer *issuer_find(const char *name); /* NULL if it is unknown */

/* Asks the API of a Confidential Containers guest, and returns its JSON. Otherwise it is like `ask`. */
MUST_CHECK int issuer_ask_guest(struct verification *q, const struct issuer_options *o, struct bytes bind,
                                struct bytes *ret_json);

#endif
