/* vault_api: finds the handler for a request, and turns its error into an answer. */
#include "orchestrator/bridge/vault_api.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "orchestrator/bridge/vault_kv.h"
#include "orchestrator/bridge/vault_system.h"
#include "orchestrator/bridge/vault_transit.h"
#include "orchestrator/bridge/vault_unsupported.h"

#define PURPOSE "enfilade-bridge only encrypts, decrypts and reads secrets"

enum path_kind {
    PATH_PUBLIC, /* the whole path after /v1/, for which Vault needs no token */
    PATH_WHOLE,
    PATH_PREFIX,
    PATH_IN_MOUNT, /* a prefix that follows the name of a mount */
};

static const struct route {
    const char *path;
    enum path_kind kind;
    bool is_write;
    int (*handle)(struct vault_call *c, struct err *err);
    const char *parameter; /* the one that the handler reads from the query, or NULL */
} routes[] = {
    {"sys/health", PATH_PUBLIC, false, vault_system_health, NULL},
    {"sys/seal-status", PATH_PUBLIC, false, vault_system_seal_status, NULL},
    {"sys/init", PATH_PUBLIC, false, vault_system_init, NULL},
    {"sys/leader", PATH_PUBLIC, false, vault_system_leader, NULL},
    {"auth/token/lookup-self", PATH_WHOLE, false, vault_system_look_up_token, NULL},
    {"auth/token/renew-self", PATH_WHOLE, true, vault_system_renew_token, NULL},
    {"auth/token/create", PATH_WHOLE, true, vault_system_create_token, NULL},
    {"sys/mounts", PATH_WHOLE, false, vault_system_list_mounts, NULL},
    {"sys/mounts/", PATH_PREFIX, false, vault_system_describe_mount, NULL},
    {"sys/internal/ui/mounts", PATH_WHOLE, false, vault_system_list_ui_mounts, NULL},
    {"sys/internal/ui/mounts/", PATH_PREFIX, false, vault_system_describe_mount, NULL},
    {"encrypt/", PATH_IN_MOUNT, true, vault_transit_encrypt, NULL},
    {"decrypt/", PATH_IN_MOUNT, true, vault_transit_decrypt, NULL},
    {"rewrap/", PATH_IN_MOUNT, true, vault_transit_rewrap, NULL},
    {"datakey/plaintext/", PATH_IN_MOUNT, true, vault_transit_plain_data_key, NULL},
    {"datakey/wrapped/", PATH_IN_MOUNT, true, vault_transit_wrapped_data_key, NULL},
    {"keys/", PATH_IN_MOUNT, false, vault_transit_describe_key, NULL},
    {"data/", PATH_IN_MOUNT, false, vault_kv_read, "version"},
    {"metadata/", PATH_IN_MOUNT, false, vault_kv_describe, NULL},
};

static bool has_path(const struct route *r, const struct http_message *request, struct bytes *ret_rest)
{
    *ret_rest = request->path;
    if (!bytes_take_prefix(ret_rest, "/v1/"))
        return false;

    if (r->kind == PATH_PUBLIC || r->kind == PATH_WHOLE)
        return bytes_is(*ret_rest, r->path);
    if (r->kind == PATH_IN_MOUNT)
        (void)bytes_take_until(ret_rest, '/');
    return bytes_take_prefix(ret_rest, r->path);
}

static bool has_method(const struct route *r, const struct http_message *request)
{
    if (r->is_write)
        return request->method == HTTP_METHOD_PUT || request->method == HTTP_METHOD_POST;
    return request->method == HTTP_METHOD_GET || request->method == HTTP_METHOD_HEAD;
}

/* No two routes have the same path. */
static const struct route *find_route(const struct http_message *request, struct bytes *ret_rest)
{
    for (size_t i = 0; i < COUNT_OF(routes); i++)
        if (has_path(&routes[i], request, ret_rest))
            return &routes[i];
    return NULL;
}

static bool asks_for_list(const struct http_message *request)
{
    static const char *const spellings[] = {"list=true", "list=True", "list=TRUE", "list=t", "list=T", "list=1"};
    for (struct bytes query = request->query; query.len > 0;) {
        const struct bytes parameter = bytes_take_until(&query, '&');
        for (size_t i = 0; i < COUNT_OF(spellings); i++)
            if (bytes_is(parameter, spellings[i]))
                return true;
    }
    return request->method == HTTP_METHOD_LIST;
}

/* The refusals begin with Vault's words. Their status is not 404, because clients take that to mean that a secret does
 * not exist. */
static int dispatch(struct vault_call *c, struct err *err)
{
    if (asks_for_list(c->request))
        return err_set(
            err, ERR_USAGE,
            "unsupported operation: enfilade-bridge does not list secrets or keys: use `enfilade secret list`");

    const struct route *route = find_route(c->request, &c->path);
    if (route == NULL)
        return err_set(err, ERR_USAGE, "unsupported path: " PURPOSE ", and does not serve %.*s",
                       VAULT_SHOWN(c->request->path));
    if (!has_method(route, c->request))
        return err_set(err, ERR_USAGE, "unsupported operation: " PURPOSE ", and does not serve this method for %.*s",
                       VAULT_SHOWN(c->request->path));

    /* The public answers hold nothing to protect, and health checks send many parameters about a cluster's servers. */
    if (route->kind != PATH_PUBLIC)
        TRY(vault_unsupported_check(c->request, route->parameter, err));
    return route->handle(c, err);
}

struct vault_answer vault_api_error(const struct err *err)
{
    struct vault_call c = {.code = vault_call_status_of(err->code)};
    vault_call_printf(&c, "{\"errors\":[");
    vault_call_error(&c, err);
    vault_call_printf(&c, "]}");

    if (!c.is_out_of_memory)
        return (struct vault_answer){c.code, c.out};
    wiped_heap_free(c.out.p);
    return (struct vault_answer){.code = HTTP_UNAVAILABLE};
}

int vault_api_answer(const struct vault_api *api, const struct http_message *request, struct wiped_buf *saved,
                     struct vault_answer *ret)
{
    struct vault_call c = {
        .api = api, .request = request, .saved = saved, .token = vault_api_token(request), .code = HTTP_OK};
    struct err err = {0};
    int rc = dispatch(&c, &err);
    if (c.is_out_of_memory)
        rc = err_set(&err, ERR_BUSY, "enfilade-bridge has no locked memory left: " WIPED_HEAP_FULL_ADVICE);

    if (rc != 0)
        wiped_heap_free(c.out.p);
    if (rc == SECRET_PENDING)
        return rc;
    *ret = rc == 0 ? (struct vault_answer){c.code, c.out} : vault_api_error(&err);
    return 0;
}

bool vault_api_is_public(const struct http_message *request)
{
    struct bytes rest;
    const struct route *route = find_route(request, &rest);
    return route != NULL && route->kind == PATH_PUBLIC && has_method(route, request);
}

struct bytes vault_api_token(const struct http_message *request)
{
    struct bytes token = http_reader_header(request, "X-Vault-Token");
    struct bytes bearer = http_reader_header(request, "Authorization");
    return token.len == 0 && bytes_take_prefix(&bearer, "Bearer ") ? bearer : token;
}
