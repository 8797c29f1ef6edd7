/* vault_call: the state of one request to Vault's API, and the helpers that its handlers share.
 *
 * An answer is written directly as JSON text into the wiped_heap, so it needs no more memory than that text. */
#ifndef ENFILADE_BRIDGE_VAULT_CALL_H
#define ENFILADE_BRIDGE_VAULT_CALL_H

#include "common/base/options.h"
#include "common/http/http_server.h"
#include "common/http/wiped_heap.h"
#include "orchestrator/bridge/wrapping_key.h"

#define VAULT_SHOWN_MAX 200 /* an error message quotes at most this many bytes of a request */
/* The two printf arguments for "%.*s" that quote a struct bytes within that limit. */
#define VAULT_SHOWN(text)                                                                                              \
    (int)((text).len < VAULT_SHOWN_MAX ? (text).len : VAULT_SHOWN_MAX), ((text).len > 0 ? (const char *)(text).p : "")

/* Most answers begin with VAULT_BEFORE_DATA, and continue with the value of "data" and a closing brace. */
#define VAULT_COMMON_MEMBERS                                                                                           \
    "\"request_id\":\"\",\"lease_id\":\"\",\"renewable\":false,\"lease_duration\":0,\"wrap_info\":null,\"warnings\":"  \
    "null,"
#define VAULT_BEFORE_DATA VAULT_COMMON_MEMBERS "\"auth\":null,\"data\":"

/* The paths under which clients ask for secrets. A secret's path may be repeated; see vault_kv.h. */
struct vault_paths {
    struct vault_path {
        struct bytes path;
        const char *name;
    } at[CLI_LIST_MAX];
    size_t count;
};

struct vault_api {
    const char *version;
    struct vault_paths keys, secrets; /* not both empty */
    struct secret_source source;
};

struct vault_call {
    const struct vault_api *api;
    const struct http_message *request;
    struct wiped_buf *saved; /* see vault_api_answer */
    struct bytes path;       /* the part of the URL after the operation */
    struct bytes token;
    enum http_code code;
    struct wiped_buf out;
    bool is_out_of_memory; /* then all further output is dropped */
};

/* ---- reading */

/* Parses a number of up to 19 digits. Errors: ERR_USAGE, with a message that names `what`. */
MUST_CHECK int vault_call_number(struct bytes digits, const char *what, uint64_t *ret, struct err *err);
/* Reads a number from the URL's query. If the parameter is absent, *value stays as it is. ERR_USAGE. */
MUST_CHECK int vault_call_query(const struct vault_call *c, const char *name, uint64_t *value, struct err *err);
/* Checks an HTTP status that the client has asked for. Returns ERR_USAGE unless it is from 200 to 599. */
MUST_CHECK int vault_call_check_status(uint64_t status, struct err *err);

/* ---- writing */

/* Returns the HTTP status for an error code. */
enum http_code vault_call_status_of(int code);

/* These append to c->out. If memory runs out, they set c->is_out_of_memory. */
void vault_call_put(struct vault_call *c, struct bytes json);
/* Do not pass secret values to this one. */
void vault_call_printf(struct vault_call *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
void vault_call_base64(struct vault_call *c, struct bytes data);    /* without quotes */
void vault_call_string(struct vault_call *c, struct bytes utf8);    /* with quotes and escapes */
void vault_call_error(struct vault_call *c, const struct err *err); /* the error's message as a JSON string */

#endif
