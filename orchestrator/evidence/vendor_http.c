/* vendor_http: repeats a request while a vendor's service limits our rate. */
#include "orchestrator/evidence/vendor_http.h"
#include "orchestrator/evidence/http_client.h"
#include <stdio.h>
#include <unistd.h>

#define TRIES 5
#define TIMEOUT_MS 30000L
#define PAUSE_S 10 /* AMD's service answers the same request only once in this many seconds */
#define PAUSE_MAX_S 60

static int perform(struct verification *q, const struct http_client_request *r, struct http_client_answer *ret)
{
    for (int tries = 1;; tries++) {
        int rc = http_client_send(q, r, ret);
        if (rc != 0)
            return err_wrap(q->err, rc == ERR_TOO_LONG ? ERR_UNAVAILABLE : rc, "%s", r->url);
        if (ret->status == 200)
            return 0;
        if (ret->status != 429 || tries == TRIES || ret->retry_after_s > PAUSE_MAX_S)
            return err_set(q->err, ret->status == 429 || ret->status >= 500 ? ERR_CLOSED : ERR_UNAVAILABLE,
                           "%s: status %ld", r->url, ret->status);

        const unsigned pause_s = ret->retry_after_s > 0 ? (unsigned)ret->retry_after_s : PAUSE_S;
        fprintf(stderr, "the service is rate-limiting us: waiting %u s\n", pause_s);
        sleep(pause_s);
    }
}

int vendor_http_request(struct verification *q, const char *base_url, const struct fetch_request *r,
                        struct bytes *ret_body, struct bytes *ret_header)
{
    char url[1024];
    if (snprintf(url, sizeof(url), "%s%s", base_url, r->path) >= (int)sizeof(url))
        return err_set(q->err, ERR_USAGE, "the address of %s is too long", r->service);

    const struct http_client_request request = {.url = url,
                                                .user_agent = "enfilade-collateral",
                                                .protocols = "http,https",
                                                .timeout_ms = TIMEOUT_MS,
                                                .body_max = PIECE_PART_MAX,
                                                .content_type = r->post_type,
                                                .post = r->post,
                                                .header = r->header};

    struct http_client_answer answer;
    TRY(perform(q, &request, &answer));
    if (r->header != NULL && answer.header == NULL)
        return err_set(q->err, ERR_UNAVAILABLE, "%s: the answer lacks the header %s", url, r->header);

    *ret_body = answer.body;
    if (r->header != NULL)
        *ret_header = bytes_str(answer.header);
    return 0;
}
