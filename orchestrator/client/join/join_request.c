/* join_request: parses the three kinds of request. */
#include "orchestrator/client/join/join_request.h"
#include "common/base/cleanup.h"
#include "common/documents/write.h"
#include "common/net/certificate.h"
#include "orchestrator/client/join/join_workload.h"
#include <string.h>

#define FACTOR_MAX 4096u

void join_request_fingerprint(struct bytes body, char ret[JOIN_FINGERPRINT_LEN + 1])
{
    uint8_t hash[HASH_LEN];
    sha256(body, hash);
    hex_encode(BYTES(hash, JOIN_FINGERPRINT_LEN / 2), ret);
}

/* The text is a roster that expired in 1970, so signing it by mistake has no effect. */
int join_request_of_node(const struct roster_node *node, const char *network, struct buf *ret_body, struct err *err)
{
    struct roster_node copy = *node;
    struct document d = {.type = DOCUMENT_ROSTER,
                         .version = 1,
                         .issued_ms = 1000,
                         .expires_ms = 2000,
                         .roster = {.nodes = &copy, .count = 1}};
    WORDS_COPY(d.network, network);
    return document_write(&d, ret_body, err);
}

int join_request_node_fingerprint(const struct roster_node *node, const char *network,
                                  char ret[JOIN_FINGERPRINT_LEN + 1], struct err *err)
{
    CLEANUP(buf_done) struct buf body = {0};
    TRY(join_request_of_node(node, network, &body, err));
    join_request_fingerprint(buf_view(&body), ret);
    return 0;
}

/* Only one spelling is accepted, because the node is later recognised in the roster by the same fingerprint. */
static int parse_node(struct join_request *q, const char *network, struct err *err)
{
    TRY(document_parse(buf_view(&q->body), "its text", &q->entry, err));
    if (q->entry->type != DOCUMENT_ROSTER || q->entry->roster.count != 1)
        return err_set(err, ERR_FORMAT, "it is not the entry of one node");
    if (!str_equal(q->entry->network, network))
        return err_set(err, ERR_CONFIG, "it is for network %s, not %s", q->entry->network, network);

    q->node = &q->entry->roster.nodes[0];
    CLEANUP(buf_done) struct buf written = {0};
    TRY(join_request_of_node(q->node, network, &written, err));
    if (!bytes_equal(buf_view(&written), buf_view(&q->body)))
        return err_set(err, ERR_FORMAT, "it is not an entry as `enfilade node join` writes it");
    return 0;
}

static int parse_workload(struct join_request *q, const char *network, struct err *err)
{
    CLEANUP(join_workload_done) struct join_workload w;
    join_workload_init(&w);
    TRY(join_workload_parse(buf_view(&q->body), network, &w, err));

    join_workload_row(&w, &q->device);
    join_workload_factor(&w, &q->evidence);
    if (!buf_ok(&q->evidence))
        return err_nomem(err);
    return 0;
}

/* Whether it is usable as a CA is checked with the root that lists it. */
static int parse_ca(struct join_request *q, [[maybe_unused]] const char *network, struct err *err)
{
    uint64_t from_ms, to_ms;
    if (certificate_times(buf_view(&q->body), &from_ms, &to_ms) != 0)
        return err_set(err, ERR_FORMAT, "it is not a certificate");
    q->ca = (struct certificate){q->body.p, q->body.len};
    return 0;
}

int join_request_parse(struct bytes body, const char *network, enum join_kind kind, struct join_request *ret,
                       struct err *err)
{
    static const struct {
        const char *sender;
        int (*parse)(struct join_request *q, const char *network, struct err *err);
    } kinds[] = {[JOIN_NODE] = {"node", parse_node},
                 [JOIN_WORKLOAD] = {"workload", parse_workload},
                 [JOIN_DEVICE_CA] = {"device CA", parse_ca}};

    *ret = (struct join_request){.kind = kind};
    buf_init(&ret->body, JOIN_WORKLOAD_MAX);
    buf_init(&ret->evidence, FACTOR_MAX);
    buf_put(&ret->body, body);

    struct err why = {0};
    if (!buf_ok(&ret->body))
        (void)err_set(&why, ERR_TOO_LONG, "it is too long");
    else if (kinds[kind].parse(ret, network, &why) == 0)
        return 0;
    return err_set(err, ERR_CONFIG, "this is not a valid request of a %s: %s", kinds[kind].sender, why.text);
}

void join_request_done(struct join_request *q)
{
    document_unref(q->entry);
    buf_done(&q->body);
    buf_done(&q->evidence);
    *q = (struct join_request){0};
}
