/* vault_api: answers one request of Vault's transit and key-value (version 2) APIs. It does no I/O.
 *
 * deploy/manual/bridge.md lists the paths. The caller has already checked who is asking. */
#ifndef ENFILADE_BRIDGE_VAULT_API_H
#define ENFILADE_BRIDGE_VAULT_API_H

#include "common/base/options.h"
#include "common/http/http_server.h"
#include "orchestrator/bridge/wrapping_key.h"

#define VAULT_PLAINTEXT_MAX ((size_t)64 * 1024)

/* The paths under which clients ask for secrets. Entries with the same path are its versions, counted from 1. */
struct vault_paths {
    struct vault_path {
        struct bytes path;
        const char *name;
    } at[CLI_LIST_MAX];
    size_t count;
};

struct vault_api {
    struct vault_paths keys, secrets;
    struct secret_source source;
};

struct vault_answer {
    enum http_code code;
    char *json; /* free it with wiped_heap_free; NULL if memory ran out */
};

/* Returns 0, or SECRET_PENDING without an answer. */
MUST_CHECK int vault_api_answer(const struct vault_api *api, const struct http_message *request,
                                struct vault_answer *ret);
struct vault_answer vault_api_error(const struct err *err);
/* Returns the token that the request carries, or an empty one. */
struct bytes vault_api_token(const struct http_message *request);

#endif
