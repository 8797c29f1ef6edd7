/* join_fetch: finds the request that has a given fingerprint. */
#include "common/base/mutant.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/client/join/join_items.h"
#include "orchestrator/client/join/join_request.h"
#include <string.h>

struct search {
    uint8_t hash[HASH_LEN]; /* only the fingerprint's part is set */
    struct buf body;
};

static bool take_body(void *arg, struct bytes body)
{
    struct search *s = arg;
    uint8_t hash[HASH_LEN];
    sha256(body, hash);
    if (memcmp(hash, s->hash, JOIN_FINGERPRINT_LEN / 2) != 0 && !mutant("JOIN_REQUEST_HASH"))
        return false;

    buf_put(&s->body, body);
    return true;
}

int join_request_fetch(struct remote *r, const char *network, enum join_kind kind, const char *fingerprint,
                       struct join_request *ret, struct err *err)
{
    static const char *const commands[] = {
        [JOIN_NODE] = "node join", [JOIN_WORKLOAD] = "enroll", [JOIN_DEVICE_CA] = "connect --device-ca"};
    struct search s = {.hash = {0}};

    *ret = (struct join_request){.kind = kind};
    TRY(cli_value(text_hex(fingerprint, "fingerprint", s.hash, JOIN_FINGERPRINT_LEN / 2, err), err));

    buf_init(&s.body, DOCUMENT_MAX);
    int rc = join_items_find(r, join_items_topic(s.hash, NULL), take_body, &s, err);
    if (rc == ERR_NOT_FOUND)
        (void)err_set(err, rc,
                      "no request has the fingerprint %s: check it for typing errors, or run `enfilade %s` again "
                      "where it was printed",
                      fingerprint, commands[kind]);

    if (rc == 0)
        rc = join_request_parse(buf_view(&s.body), network, kind, ret, err);
    buf_done(&s.body);
    return rc;
}
