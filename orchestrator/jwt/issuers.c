/* issuers: builds each platform's request, and reads its answer. */
#include "orchestrator/jwt/issuers.h"
#include "common/base/base64url.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/prefix.h"
#include "common/evidence/jwt/jwt.h"
#include "common/evidence/kit/jws.h"
#include "orchestrator/evidence/http_client.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Both are less than the attester's default, so that our message is the one that is shown. A local service, which
 * needs no credential, may have to wait for a host that throttles its reports. */
#define TIMEOUT_MS 7500L
#define LOCAL_TIMEOUT_MS 26500L
#define BODY_MAX ((size_t)128 * 1024)
#define TEXT_MAX ((size_t)32 * 1024)
#define KUBERNETES_CREDENTIALS "/var/run/secrets/kubernetes.io/serviceaccount"
#define KUBERNETES_LIFETIME_S 600 /* the shortest that the API server grants */
#define LAUNCHER_SOCKET "/run/container_launcher/teeserver.sock"
#define GUEST_API "http://127.0.0.1:8006"
#define GUEST_BODY_MAX ((size_t)4 << 20) /* with TDX, it includes the event log */

/* Returns "" if memory runs out, which q then reports. */
__attribute__((format(printf, 2, 3))) static const char *text_of(struct verification *q, const char *format, ...)
{
    char *text = NULL;
    va_list ap;
    va_start(ap, format);
    bool ok = vasprintf(&text, format, ap) >= 0 && verification_own(q, text, free) != NULL;
    va_end(ap);
    q->is_out_of_memory |= !ok;
    return ok ? text : "";
}

/* Takes over the reference to `json`. */
static struct bytes body_of(struct verification *q, json_t *json)
{
    const char *text = verification_own(q, json_dumps(json, JSON_COMPACT), free);
    json_decref(json);
    q->is_out_of_memory |= text == NULL;
    return bytes_str(text != NULL ? text : "");
}

static int read_variable(struct verification *q, const char *name, const char *advice, const char **ret)
{
    *ret = getenv(name);
    if (*ret == NULL || (*ret)[0] == '\0')
        return err_set(q->err, ERR_CONFIG, "%s is not set: %s", name, advice);
    return 0;
}

struct remedies {
    const char *unauthorized; /* status 401: the credential is not accepted */
    const char *forbidden;    /* status 403: it is accepted, but lacks a right */
};

/* Kubernetes and GitHub put their reason into the member `message`. Google's launcher answers in plain text. */
static int report_status(struct verification *q, const struct remedies *remedies, long status, struct bytes body)
{
    const char *message = jose_text(jose_parse(q, body), "message");
    struct bytes reason = message[0] != '\0' ? bytes_str(message) : body;
    bool has_advice = remedies != NULL && (status == 401 || status == 403);
    const char *advice = "";
    if (has_advice)
        advice = status == 401 ? remedies->unauthorized : remedies->forbidden;

    struct buf text = {.max = 1024};
    buf_printable(&text, BYTES(reason.p, min_size(reason.len, 100)));
    struct bytes shown = verification_take_buf(q, &text);
    return err_set(q->err, ERR_UNAVAILABLE, "status %ld: %.*s%s%s", status, PRINTF_BYTES(shown), has_advice ? "; " : "",
                   advice);
}

/* Returns the body of a 2xx answer. `remedies` may be NULL. */
static int send_request(struct verification *q, struct http_client_request r, const struct remedies *remedies,
                        struct bytes *ret_body)
{
    /* A credential must not travel in the clear, and a line break in it could add headers to the request. */
    if (r.bearer != NULL && !str_starts_with(r.url, "https://"))
        return err_set(q->err, ERR_CONFIG, "the issuer's address must begin with https://");
    if (r.bearer != NULL && strpbrk(r.bearer, "\r\n") != NULL)
        return err_set(q->err, ERR_CONFIG, "the credential contains a line break");

    r.protocols = r.bearer != NULL ? "https" : "http";
    r.user_agent = "enfilade-jwt";
    r.content_type = "application/json";
    r.timeout_ms = r.bearer != NULL ? TIMEOUT_MS : LOCAL_TIMEOUT_MS;
    if (r.body_max == 0)
        r.body_max = BODY_MAX;

    const char *place = r.socket != NULL ? r.socket : r.url;
    struct http_client_answer answer;
    if (http_client_send(q, &r, &answer) != 0)
        return err_wrap(q->err, ERR_UNAVAILABLE, "%.*s", (int)strcspn(place, "?"), place);
    if (answer.status / 100 != 2)
        return report_status(q, remedies, answer.status, answer.body);
    *ret_body = answer.body;
    return 0;
}

/* ---- Kubernetes: the TokenRequest API */

static int find_api_server(struct verification *q, const char **ret)
{
    const char *host, *port;
    TRY(read_variable(q, "KUBERNETES_SERVICE_HOST", "run this in a pod, or give --server", &host));
    TRY(read_variable(q, "KUBERNETES_SERVICE_PORT", "run this in a pod, or give --server", &port));

    if (strchr(host, ':') != NULL)
        *ret = text_of(q, "https://[%s]:%s", host, port);
    else
        *ret = text_of(q, "https://%s:%s", host, port);
    return 0;
}

static int read_mounted_token(struct verification *q, const char *directory, const char **ret_text,
                              const json_t **ret_identity)
{
    CLEANUP(buf_done) struct buf file;
    const char *path = text_of(q, "%s/token", directory);
    *ret_text = "";
    if (file_read(path, TEXT_MAX, &file, q->err) != 0)
        return err_wrap(q->err, ERR_CONFIG, "the pod needs automountServiceAccountToken");

    const char *text = buf_cstr(&file);
    if (text != NULL)
        *ret_text = text_of(q, "%.*s", (int)strcspn(text, "\r\n"), text);

    struct jws mounted;
    if (jws_read(q, bytes_str(*ret_text), &mounted) != 0)
        return err_set(q->err, ERR_CONFIG, "%s is not a JWT", path);
    *ret_identity = json_object_get(mounted.payload, "kubernetes.io");
    return 0;
}

static bool is_object_name(const char *name)
{
    return name[0] != '\0' && name[0] != '.' && name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-")] == '\0';
}

/* The mounted token has a fixed audience, so it only serves to request another. The new one is bound to the same pod,
 * so that it names the pod and its node. */
static int ask_kubernetes(struct verification *q, const struct issuer_options *o, const char *binding,
                          struct bytes *ret_token)
{
    const char *directory = o->credentials != NULL ? o->credentials : KUBERNETES_CREDENTIALS, *server = o->server;
    struct http_client_request r = {.ca_file = o->ca != NULL ? o->ca : text_of(q, "%s/ca.crt", directory),
                                    .is_direct = true};
    const json_t *identity = NULL;
    struct bytes body;

    if (server == NULL)
        TRY(find_api_server(q, &server));
    TRY(read_mounted_token(q, directory, &r.bearer, &identity));

    /* These names become parts of the URL, so they must not contain characters such as '/' or '?'. */
    const char *space = jose_text(identity, "namespace");
    const char *account = jose_text(json_object_get(identity, "serviceaccount"), "name");
    const json_t *pod = json_object_get(identity, "pod");
    if (!is_object_name(space) || !is_object_name(account))
        return err_set(q->err, ERR_CONFIG, "%s/token is not a projected service account token", directory);

    json_t *bound = pod == NULL ? NULL
                                : json_pack("{ssssssss}", "apiVersion", "v1", "kind", "Pod", "name",
                                            jose_text(pod, "name"), "uid", jose_text(pod, "uid"));
    r.url = text_of(q, "%s/api/v1/namespaces/%s/serviceaccounts/%s/token", server, space, account);
    r.post = body_of(q, json_pack("{s{s[s]siso*}}", "spec", "audiences", binding, "expirationSeconds",
                                  KUBERNETES_LIFETIME_S, "boundObjectRef", bound));

    static const struct remedies remedies = {
        .unauthorized =
            "this pod's token is no longer valid, as after its service account was recreated: delete the pod",
        .forbidden = "allow the service account to create its own serviceaccounts/token"};
    TRY(send_request(q, r, &remedies, &body));
    *ret_token = bytes_str(jose_text(json_object_get(jose_parse(q, body), "status"), "token"));
    return 0;
}

/* ---- Google Confidential Space: the launcher's socket. A token of the type PKI has its certificates in x5c. */

static int ask_confidential_space(struct verification *q, const struct issuer_options *o, const char *binding,
                                  struct bytes *ret_token)
{
    const struct http_client_request r = {
        .url = "http://localhost/v1/token",
        .socket = o->socket != NULL ? o->socket : LAUNCHER_SOCKET,
        .post = body_of(q, json_pack("{sss[s]ss}", "audience", JWT_AUDIENCE, "nonces", binding, "token_type", "PKI")),
        .is_direct = true};
    return send_request(q, r, NULL, ret_token);
}

/* ---- GitHub Actions: the job's OpenID Connect endpoint */

static int ask_github(struct verification *q, const struct issuer_options *o, const char *binding,
                      struct bytes *ret_token)
{
    const char *advice = "give the job the permission `id-token: write`", *url;
    struct http_client_request r = {.ca_file = o->ca};
    struct bytes body;

    TRY(read_variable(q, "ACTIONS_ID_TOKEN_REQUEST_URL", advice, &url));
    TRY(read_variable(q, "ACTIONS_ID_TOKEN_REQUEST_TOKEN", advice, &r.bearer));

    r.url = text_of(q, "%s%caudience=%s", url, strchr(url, '?') != NULL ? '&' : '?', binding);
    const struct remedies remedies = {.unauthorized =
                                          "ACTIONS_ID_TOKEN_REQUEST_TOKEN is not valid: use that of the running job",
                                      .forbidden = advice};
    TRY(send_request(q, r, &remedies, &body));
    *ret_token = bytes_str(jose_text(jose_parse(q, body), "value"));
    return 0;
}

/* ---- Confidential Containers: the guest's REST API */

int issuer_ask_guest(struct verification *q, const struct issuer_options *o, struct bytes bind, struct bytes *ret_json)
{
    struct buf text = {.max = TEXT_MAX};
    base64url_encode(bind, &text);
    const struct bytes encoded = verification_take_buf(q, &text);

    const char *server = o->server != NULL ? o->server : GUEST_API;
    const struct http_client_request r = {
        .url = text_of(q, "%s/aa/evidence?runtime_data=%.*s&encoding=base64", server, PRINTF_BYTES(encoded)),
        .body_max = GUEST_BODY_MAX,
        .is_direct = true};

    if (send_request(q, r, NULL, ret_json) != 0)
        return err_wrap(q->err, ERR_UNAVAILABLE,
                        "no evidence (the guest needs agent.guest_components_rest_api=all, and guest components "
                        "0.21.0 or later)");
    return 0;
}

const struct issuer *issuer_find(const char *name)
{
    static const struct issuer all[] = {
        {"kubernetes", ask_kubernetes}, {"confidential-space", ask_confidential_space}, {"github", ask_github}};
    for (size_t i = 0; i < COUNT_OF(all); i++)
        if (str_equal(all[i].name, name))
            return &all[i];
    return NULL;
}
