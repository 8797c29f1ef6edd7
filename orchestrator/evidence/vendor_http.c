/* vendor_http: libcurl with limits on size and time. */
#include "orchestrator/evidence/vendor_http.h"
#include <curl/curl.h>
#include <unistd.h>

#define TRIES 5
#define TIMEOUT_S 30L
#define PAUSE_S 10 /* AMD's service answers the same request only once in this many seconds */
#define PAUSE_MAX_S 60

static size_t on_data(char *data, size_t size, size_t count, void *body)
{
    buf_put(body, BYTES(data, size * count));
    return buf_ok(body) ? size * count : 0;
}

static void release_list(void *list)
{
    curl_slist_free_all(list);
}

static void prepare(struct verification *q, CURL *curl, const char *url, const struct fetch_request *r)
{
    char type[128];
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, TIMEOUT_S);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "enfilade-collateral");
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_data);
    if (r->post.len > 0) {
        (void)snprintf(type, sizeof(type), "Content-Type: %s", r->post_type);
        struct curl_slist *headers = verification_own(q, curl_slist_append(NULL, type), release_list);
        curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)r->post.len);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, r->post.p);
    }
}

static int perform(struct verification *q, CURL *curl, const char *url, struct bytes *ret_body)
{
    for (int tries = 1;; tries++) {
        struct buf body;
        long status = 0;
        curl_off_t pause_s = 0;
        buf_init(&body, PIECE_PART_MAX);
        curl_easy_setopt(curl, CURLOPT_WRITEDATA, &body);
        CURLcode code = curl_easy_perform(curl);
        curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
        curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &pause_s);
        if (code == CURLE_OK && status == 200) {
            *ret_body = verification_take_buf(q, &body);
            return 0;
        }
        buf_done(&body);
        if (code != CURLE_OK)
            return err_set(q->err, code == CURLE_WRITE_ERROR ? ERR_UNAVAILABLE : ERR_CLOSED, "%s: %s", url,
                           code == CURLE_WRITE_ERROR ? "the answer is too long" : curl_easy_strerror(code));
        if (status != 429 || tries == TRIES || pause_s > PAUSE_MAX_S)
            return err_set(q->err, status == 429 || status >= 500 ? ERR_CLOSED : ERR_UNAVAILABLE, "%s: status %ld", url,
                           status);
        pause_s = pause_s > 0 ? pause_s : PAUSE_S;
        fprintf(stderr, "the service is rate-limiting us: waiting %d s\n", (int)pause_s);
        sleep((unsigned)pause_s);
    }
}

static int copy_header(struct verification *q, CURL *curl, const char *url, const char *name, struct bytes *ret)
{
    struct curl_header *header;
    if (curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) != CURLHE_OK)
        return err_set(q->err, ERR_UNAVAILABLE, "%s: the answer lacks the header %s", url, name);
    *ret = bytes_str(verification_own(q, curl_easy_unescape(curl, header->value, 0, NULL), curl_free));
    return 0;
}

int vendor_http_request(struct verification *q, const char *base_url, const struct fetch_request *r,
                        struct bytes *ret_body, struct bytes *ret_header)
{
    char url[1024];
    if (snprintf(url, sizeof(url), "%s%s", base_url, r->path) >= (int)sizeof(url))
        return err_set(q->err, ERR_USAGE, "the address of %s is too long", r->service);
    CURL *curl = curl_easy_init();
    if (curl == NULL)
        return err_set(q->err, ERR_NOMEM, "out of memory");
    prepare(q, curl, url, r);
    int rc = perform(q, curl, url, ret_body);
    if (rc == 0 && r->header != NULL)
        rc = copy_header(q, curl, url, r->header, ret_header);
    curl_easy_cleanup(curl); /* now, because it holds descriptors, and a run makes thousands of requests */
    return rc;
}
