/* http_client: the only file that calls libcurl. */
#include "orchestrator/evidence/http_client.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include <curl/curl.h>
#include <string.h>
#include <unistd.h>

#define SET(option, value) (curl_easy_setopt(curl, CURLOPT_##option, value) == CURLE_OK)

static size_t on_data(char *data, size_t size, size_t count, void *body)
{
    buf_put(body, BYTES(data, size * count));
    return buf_ok(body) ? size * count : 0;
}

static void release_list(void *list)
{
    curl_slist_free_all(list);
}

static bool set_content_type(struct verification *q, CURL *curl, const char *type)
{
    char line[128];
    (void)snprintf(line, sizeof(line), "Content-Type: %s", type);
    struct curl_slist *headers = verification_own(q, curl_slist_append(NULL, line), release_list);
    return headers != NULL && SET(HTTPHEADER, headers);
}

/* The archive's libcurl knows only Debian's path. These are those of Red Hat, SUSE and Alpine. */
static bool find_system_cas(CURL *curl)
{
    static const char *const others[] = {"/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
                                         "/etc/ssl/cert.pem"};
    char *usual = NULL;
    if (curl_easy_getinfo(curl, CURLINFO_CAINFO, &usual) != CURLE_OK || usual == NULL || access(usual, F_OK) == 0)
        return true;

    for (size_t i = 0; i < COUNT_OF(others); i++)
        if (access(others[i], F_OK) == 0)
            return SET(CAINFO, others[i]);
    return true;
}

static bool set_options(struct verification *q, CURL *curl, const struct http_client_request *r, struct buf *body)
{
    bool ok = SET(URL, r->url) && SET(PROTOCOLS_STR, r->protocols) && SET(UNIX_SOCKET_PATH, r->socket) &&
              SET(TIMEOUT_MS, r->timeout_ms) && SET(USERAGENT, r->user_agent) && SET(WRITEFUNCTION, on_data) &&
              SET(WRITEDATA, body);

    if (r->is_direct)
        ok = ok && SET(PROXY, "");
    if (r->ca_file != NULL)
        ok = ok && SET(CAINFO, r->ca_file) && SET(CAPATH, NULL);
    else
        ok = ok && find_system_cas(curl);
    if (r->bearer != NULL)
        ok = ok && SET(HTTPAUTH, CURLAUTH_BEARER) && SET(XOAUTH2_BEARER, r->bearer);
    if (r->content_type != NULL)
        ok = ok && set_content_type(q, curl, r->content_type);
    if (r->post.len > 0)
        ok = ok && SET(POSTFIELDSIZE, (long)r->post.len) && SET(POSTFIELDS, r->post.p);
    return ok;
}

static void read_head(struct verification *q, CURL *curl, const char *name, struct http_client_answer *ret)
{
    curl_off_t retry_after_s = 0;
    struct curl_header *header;

    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &ret->status);
    (void)curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &retry_after_s);
    ret->retry_after_s = retry_after_s;
    if (name != NULL && curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK)
        ret->header = verification_own(q, curl_easy_unescape(curl, header->value, 0, NULL), curl_free);
}

/* Kubernetes' API server closes the connection when it refuses a credential, and the body may not arrive in full.
 * Which error that is depends on the release of libcurl, and on how the connection ends. */
static bool is_refusal_cut_off(CURL *curl, CURLcode code)
{
    const bool is_cut_off = code == CURLE_PARTIAL_FILE || code == CURLE_RECV_ERROR;
    long status = 0;
    return is_cut_off && curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status) == CURLE_OK && status >= 400;
}

int http_client_send(struct verification *q, const struct http_client_request *r, struct http_client_answer *ret)
{
    CLEANUP(buf_done) struct buf body = {.max = r->body_max};
    CURL *curl = curl_easy_init();
    CURLcode code = CURLE_FAILED_INIT;
    if (curl != NULL && set_options(q, curl, r, &body))
        code = curl_easy_perform(curl);
    if (is_refusal_cut_off(curl, code))
        code = CURLE_OK;

    if (code == CURLE_OK) {
        *ret = (struct http_client_answer){.body = verification_take_buf(q, &body)};
        read_head(q, curl, r->header, ret);
    }

    curl_easy_cleanup(curl); /* now, because it holds descriptors, and a run may make thousands of requests */

    if (code == CURLE_WRITE_ERROR)
        return err_set(q->err, ERR_TOO_LONG, "the answer is too long");
    if (code != CURLE_OK)
        return err_set(q->err, ERR_CLOSED, "%s", curl_easy_strerror(code));
    return 0;
}
