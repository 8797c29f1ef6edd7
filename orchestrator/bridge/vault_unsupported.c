/* vault_unsupported: lists what is harmless, so that whatever a later Vault adds is refused too. */
#include "orchestrator/bridge/vault_unsupported.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/split.h"
#include "orchestrator/bridge/vault_call.h"

#define HEADER_PREFIX "X-Vault-" /* OpenBao has kept it */

static const struct harmless_header {
    const char *name;
    const char *value; /* NULL: any */
} harmless_headers[] = {
    {"X-Vault-Token", NULL},
    {"X-Vault-Request", NULL},         /* Vault's proxies demand it of their clients */
    {"X-Vault-Kv-Client", NULL},       /* says which version of the key-value API the client speaks */
    {"X-Vault-Policy-Override", NULL}, /* asks for fewer checks, and gets all of them */

    /* These choose a server of a cluster, and the bridge is the only one. */
    {"X-Vault-Forward", NULL},
    {"X-Vault-No-Request-Forwarding", NULL},
    {"X-Vault-Inconsistent", NULL},

    /* These values mean the same as no header. */
    {"X-Vault-Wrap-TTL", "0"},
    {"X-Vault-Wrap-TTL", "0s"},
    {"X-Vault-Namespace", "/"},
    {"X-Vault-Namespace", "root"},
    {"X-Vault-Namespace", "root/"},
};

/* A client may take these from its environment, where the user would not look. */
static const struct header_advice {
    const char *name, *text;
} header_advice[] = {
    {"X-Vault-Wrap-TTL",
     "It cannot wrap an answer, so ask for the plain one: leave out -wrap-ttl, and unset VAULT_WRAP_TTL"},
    {"X-Vault-Namespace", "It has no namespaces: leave out -namespace, and unset VAULT_NAMESPACE"},
    {"X-Vault-MFA", "It checks no second factor: leave out -mfa, and unset VAULT_MFA"},
};

static bool is_harmless(struct bytes name, struct bytes value)
{
    const struct bytes start = BYTES(name.p, min_size(name.len, strlen(HEADER_PREFIX)));
    if (!http_reader_is_word(start, HEADER_PREFIX) || value.len == 0)
        return true;

    for (const struct harmless_header *h = harmless_headers; h < harmless_headers + COUNT_OF(harmless_headers); h++)
        if (http_reader_is_word(name, h->name) && (h->value == NULL || bytes_is(value, h->value)))
            return true;
    return false;
}

/* No message has the value, which may be a credential. */
static int refuse_header(struct bytes name, struct err *err)
{
    const char *advice = "Send the request without it";
    for (size_t i = 0; i < COUNT_OF(header_advice); i++)
        if (http_reader_is_word(name, header_advice[i].name))
            advice = header_advice[i].text;
    return err_set(err, ERR_USAGE, "enfilade-bridge does not support the header %.*s. %s", VAULT_SHOWN(name), advice);
}

static int check_query(struct bytes query, const char *parameter, struct err *err)
{
    while (query.len > 0) {
        struct bytes value = bytes_take_until(&query, '&');
        const struct bytes name = bytes_take_until(&value, '=');
        const bool is_read = parameter != NULL && bytes_is(name, parameter);
        const bool is_unset = value.len == 0 || bytes_is(value, "0") || http_reader_is_word(value, "false");
        if (!is_read && !is_unset)
            return err_set(err, ERR_USAGE, "enfilade-bridge does not support the parameter '%.*s' in this URL",
                           VAULT_SHOWN(name));
    }
    return 0;
}

int vault_unsupported_check(const struct http_message *request, const char *parameter, struct err *err)
{
    struct cursor headers = {request->headers};
    for (struct bytes name, value; http_reader_next_header(&headers, &name, &value);)
        if (!is_harmless(name, value))
            return refuse_header(name, err);
    return check_query(request->query, parameter, err);
}
