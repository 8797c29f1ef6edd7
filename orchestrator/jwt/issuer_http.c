/* issuer_http: calls libcurl with limits on size and time. */
#include "orchestrator/jwt/issuer_http.h"
#include "common/evidence/kit/jose.h"
#include <curl/curl.h>
#include <string.h>

#define TIMEOUT_MS 7500L /* less than the attester's default, so that our message is the one that is shown */
#define BODY_MAX ((size_t)128 * 1024)

static size_t on_data(char *data, size_t size, size_t count, void *body)
{
    buf_put(body, BYTES(data, size * count));
    return buf_ok(body) ? size * count : 0;
}

static void release_curl(void *curl)
{
    curl_easy_cleanup(curl);
}

static void release_list(void *list)
{
    curl_slist_free_all(list);
}

static bool set_options(struct verification *q, CURL *curl, const struct issuer_request *r, struct buf *body)
{
    struct curl_slist *headers =
        verification_own(q, curl_slist_append(NULL, "Content-Type: application/json"), release_list);
    bool ok = headers != NULL && curl_easy_setopt(curl, CURLOPT_URL, r->url) == CURLE_OK &&
              curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, r->socket != NULL ? "http" : "https") == CURLE_OK &&
              curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, r->socket) == CURLE_OK &&
              curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, TIMEOUT_MS) == CURLE_OK &&
              curl_easy_setopt(curl, CURLOPT_USERAGENT, "enfilade-jwt") == CURLE_OK &&
              curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers) == CURLE_OK &&
              curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_data) == CURLE_OK &&
              curl_easy_setopt(curl, CURLOPT_WRITEDATA, body) == CURLE_OK;
    if (r->is_direct)
        ok = ok && curl_easy_setopt(curl, CURLOPT_PROXY, "") == CURLE_OK;
    if (r->ca_file != NULL)
        ok = ok && curl_easy_setopt(curl, CURLOPT_CAINFO, r->ca_file) == CURLE_OK &&
             curl_easy_setopt(curl, CURLOPT_CAPATH, NULL) == CURLE_OK;
    if (r->bearer != NULL)
        ok = ok && curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER) == CURLE_OK &&
             curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, r->bearer) == CURLE_OK;
    return ok && (r->post == NULL || curl_easy_setopt(curl, CURLOPT_POSTFIELDS, r->post) == CURLE_OK);
}

/* Kubernetes and GitHub put their reason into the member `message`. Google's launcher answers in plain text. */
static int report_status(struct verification *q, const struct issuer_request *r, long status, struct bytes body)
{
    const char *message = jose_text(jose_parse(q, body), "message");
    struct bytes reason = message[0] != '\0' ? bytes_str(message) : body;
    bool has_advice = r->advice != NULL && (status == 401 || status == 403);
    struct buf text;
    buf_init(&text, 1024);
    buf_printable(&text, BYTES(reason.p, reason.len < 100 ? reason.len : 100));
    struct bytes shown = verification_take_buf(q, &text);
    return err_set(q->err, ERR_UNAVAILABLE, "status %ld: %.*s%s%s", status, (int)shown.len, (const char *)shown.p,
                   has_advice ? "; " : "", has_advice ? r->advice : "");
}

int issuer_http_request(struct verification *q, const struct issuer_request *r, struct bytes *ret_body)
{
    struct buf body;
    long status = 0;
    if (r->socket == NULL && strncmp(r->url, "https://", strlen("https://")) != 0)
        return err_set(q->err, ERR_CONFIG, "the issuer's address must begin with https://");
    if (r->bearer != NULL && strpbrk(r->bearer, "\r\n") != NULL)
        return err_set(q->err, ERR_CONFIG, "the credential contains a line break");
    buf_init(&body, BODY_MAX);
    CURL *curl = verification_own(q, curl_easy_init(), release_curl);
    CURLcode code = curl != NULL && set_options(q, curl, r, &body) ? curl_easy_perform(curl) : CURLE_FAILED_INIT;
    if (code == CURLE_OK)
        code = curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    if (code != CURLE_OK) {
        buf_done(&body);
        return err_set(q->err, ERR_UNAVAILABLE, "%.*s: %s", (int)strcspn(r->socket != NULL ? r->socket : r->url, "?"),
                       r->socket != NULL ? r->socket : r->url,
                       code == CURLE_WRITE_ERROR ? "the answer is too long" : curl_easy_strerror(code));
    }
    *ret_body = verification_take_buf(q, &body);
    return status / 100 == 2 ? 0 : report_status(q, r, status, *ret_body);
}
