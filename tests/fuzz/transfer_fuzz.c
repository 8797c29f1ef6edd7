/* transfer_fuzz: a consent file survives being written again, and tokend allows no repair or release that breaks a
 * rule.
 *
 * An input is a record with a TokenRepair or a TokenRelease, or else the text of a consent. */
#include "node/tokend/consent.h"
#include "proto/frame.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The seeds' keys are the curve's generator times 1 for n1, 2 for n2 and 3 for n3. */
static const char given[] = "enfilade: consent/v1\nnetwork: example.test\nnode: n1\nreplaced: n4\ngiven_ms: 1\n"
                            "expires_ms: 1000\nsuccessor: n3=fadcfe782b60917b0a1f663eb81b5a22\n"
                            "helpers: [n2=e86d92b42c4d7fa920b235fea7facf28]\nin_memory: [db]\n";

static void require(bool holds)
{
    if (!holds)
        abort();
}

static void check_text(struct bytes text)
{
    static struct consent first, second;
    struct buf again;
    struct err err;
    memset(&first, 0, sizeof(first));
    memset(&second, 0, sizeof(second));
    if (consent_parse(text, "fuzz", &first, &err) != 0)
        return;
    buf_init(&again, 65536);
    consent_text(&first, &again);
    require(consent_parse(buf_view(&again), "again", &second, &err) == 0);
    require(bytes_equal(BYTES(&first, sizeof(first)), BYTES(&second, sizeof(second))));
    buf_done(&again);
}

static void check_allowed(const struct transfer *t)
{
    require(bytes_is(t->successor.node, "n3") && t->successor.slot >= 1 && t->successor.slot <= SLOT_MAX);
    require(t->own < t->helper_count && bytes_is(t->helpers[t->own].node, "n1"));
    if (t->action == TOKEN_ACTION_MOVE) {
        require(t->helper_count == 1);
        return;
    }
    require(t->helper_count == 2 && bytes_is(t->helpers[1 - t->own].node, "n2"));
    require(t->helpers[0].slot != t->successor.slot && t->helpers[1].slot != t->successor.slot);
    require(bytes_is(t->share.policy_name, "db"));
    require(t->action == TOKEN_ACTION_SPLIT ? t->request->sealed.len == SEALED_LEN : t->request->parcels.count == 2);
}

static void check_request(const struct msg_token_repair *m)
{
    const struct request_self self = {.network = bytes_str("example.test"), .node = bytes_str("n1"), .profile = 1};
    static struct consent consent;
    struct transfer t;
    struct err err;
    require(consent.given_ms != 0 || consent_parse(bytes_str(given), "given", &consent, &err) == 0);
    if (transfer_request_check(m, &self, &t, &err) != 0 || t.action >= TOKEN_ACTION_ACCEPT)
        return;
    require(consent_allows(&consent, &t, 1000, &err) != 0);
    if (consent_allows(&consent, &t, 999, &err) == 0 && m->is_query == 0)
        check_allowed(&t);
}

static void check_release(const struct msg_token_release *m)
{
    static const uint8_t own[EC_POINT_LEN];
    static struct release r;
    const struct request_self self = {.network = bytes_str("example.test"),
                                      .node = bytes_str("n1"),
                                      .profile = 1,
                                      .kem = own,
                                      .seal = own,
                                      .peer = own};
    struct err err = {0};
    if (request_check(m, &self, &r, &err) != 0)
        return;
    require(r.share_count == 1 + m->others.count && r.share_count <= CHAIN_ENVELOPES_MAX);
    require(r.share_count == 1 || (m->is_bound != 0 && m->pin.len == 0 && r.input.use == KEY_USE_NONE));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct message *m = NULL;
    if (size == 0 || (data[0] != MESSAGE_TOKEN_REPAIR && data[0] != MESSAGE_TOKEN_RELEASE))
        check_text(BYTES(data, size));
    else if (record_unpack(BYTES(data, size), &m, NULL) != 0)
        return 0;
    else if (m->type == MESSAGE_TOKEN_REPAIR)
        check_request(&m->token_repair);
    else
        check_release(&m->token_release);
    message_free(m);
    return 0;
}
