/* vault_api: answers one request of Vault's transit and key-value (version 2) APIs. It does no I/O.
 *
 * The man page enfilade-bridge(1) lists the paths. The caller has already checked who is asking. */
#ifndef ENFILADE_BRIDGE_VAULT_API_H
#define ENFILADE_BRIDGE_VAULT_API_H

#include "orchestrator/bridge/vault_call.h"

struct vault_answer {
    enum http_code code;
    struct wiped_buf json; /* the caller frees it; empty if memory ran out */
};

/* Returns 0, or SECRET_PENDING without an answer. `saved` keeps unfinished work: it is empty at a request's first call,
 * and the caller passes it to each repetition and frees it at the end. */
MUST_CHECK int vault_api_answer(const struct vault_api *api, const struct http_message *request,
                                struct wiped_buf *saved, struct vault_answer *ret);
/* Would Vault answer this request without a token? */
bool vault_api_is_public(const struct http_message *request);
struct vault_answer vault_api_error(const struct err *err);
/* Returns the token that the request carries, or an empty one. */
struct bytes vault_api_token(const struct http_message *request);

#endif
