/* token: enfilade-tokend with a real SoftHSM: releases that software opens, signatures, leaves, and every refusal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/clock.h"
#include "common/ledger/cosign.h"
#include "common/net/identity.h"
#include "proto/frame.h"
#include "tests/lib/token_case.h"
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* ---- simple requests */

static void test_release_opens(void **state)
{
    (void)state;
    struct world_request r;
    struct err err = {0};
    token_world_request(&world, &r);
    r.m.token_release.id = 7;
    int fd = case_dial("");
    struct message *first = case_call(fd, &r.m), *second = case_call(fd, &r.m);
    assert_int_equal(first->type, MESSAGE_TOKEN_ANSWER);
    assert_int_equal(first->token_answer.id, 7);
    if (token_world_open(&world, first->token_answer.answer, &err) != 0)
        fail_msg("%s", err.text);
    assert_true(bytes_equal(first->token_answer.answer, second->token_answer.answer));
    message_free(first);
    message_free(second);
    (void)close(fd);
}

static void test_sign(void **state)
{
    (void)state;
    struct checkpoint c = {.size = 12, .origin = "example.test/n2/log"};
    memset(c.root, 0x5a, sizeof(c.root));
    struct message m = {.type = MESSAGE_TOKEN_SIGN, .token_sign = {.id = 1, .size = 12, .root = BYTES_OF(c.root)}};
    struct buf text;
    buf_init(&text, 1024);
    checkpoint_text(&c, &text);
    int fd = case_dial("");
    struct message *reply = case_call(fd, &m);
    assert_int_equal(reply->type, MESSAGE_TOKEN_SIGNATURE);
    assert_int_equal(ed25519_verify(world.log, buf_view(&text), reply->token_signature.signature), 0);
    message_free(reply);
    m.token_sign.root.len = 31;
    case_refused(case_call(fd, &m), ERR_FORMAT);
    buf_done(&text);
    (void)close(fd);
}

/* The message is tokend's: origin, size, root and time of another node's checkpoint, never its own. */
static void test_cosign(void **state)
{
    (void)state;
    struct checkpoint c = {.size = 12, .origin = "example.test/n1/log", .root = {0x5a}};
    uint8_t cosignature[COSIGN_LEN] = {0, 0, 0, 0, 0x6a, 0xfd, 0x47, 0xc0};
    struct note_key mirror;
    struct err err = {0};
    struct message get = {.type = MESSAGE_TOKEN_PUBLIC_GET, .token_public_get = {.id = 1}};
    const struct msg_token_cosign good = {2, bytes_str(c.origin), 12, BYTES_OF(c.root), 0x6afd47c0};
    int fd = case_dial("");
    struct message *reply = case_call(fd, &get);
    assert_int_equal(reply->token_public.mirror.len, ED25519_PUBLIC_LEN);
    assert_int_equal(note_key_make("example.test/n2/mirror", reply->token_public.mirror.p, &mirror), 0);
    assert_memory_not_equal(mirror.public, world.log, ED25519_PUBLIC_LEN);
    message_free(reply);
    struct message m = {.type = MESSAGE_TOKEN_COSIGN, .token_cosign = good};
    reply = case_call(fd, &m);
    assert_int_equal(reply->type, MESSAGE_TOKEN_SIGNATURE);
    assert_int_equal(reply->token_signature.id, 2);
    assert_int_equal(reply->token_signature.signature.len, ED25519_SIGNATURE_LEN);
    memcpy(cosignature + 8, reply->token_signature.signature.p, ED25519_SIGNATURE_LEN);
    assert_int_equal(cosign_verify(&c, &mirror, cosignature, &err), 0);
    message_free(reply);
    (void)close(fd);
}

static void test_cosign_refusals(void **state)
{
    (void)state;
    const uint8_t root[HASH_LEN] = {1};
    const struct msg_token_cosign good = {1, bytes_str("example.test/n1/log"), 12, BYTES_OF(root), 1795000000};
    static const struct {
        const char *origin;
        int code;
    } origins[] = {
        {"example.test/n2/log", ERR_IDENTITY},
        {"example.other/n1/log", ERR_NETWORK},
        {"example.test/n1/mirror", ERR_FORMAT},
        {"example.test/log", ERR_FORMAT},
        {"example.test//log", ERR_FORMAT},
        {"example.test/n1/n3/log", ERR_FORMAT},
        {"example.test/N1/log", ERR_FORMAT},
        {"example.test", ERR_FORMAT},
        {"", ERR_FORMAT},
        {"example.test/n2/log ", ERR_FORMAT},
        {"example.test/n1/log+", ERR_FORMAT},
    };
    int fd = case_dial("");
    struct message m = {.type = MESSAGE_TOKEN_COSIGN, .token_cosign = good};
    for (size_t i = 0; i < sizeof(origins) / sizeof(origins[0]); i++) {
        m.token_cosign.origin = bytes_str(origins[i].origin);
        case_refused(case_call(fd, &m), origins[i].code);
    }
    m.token_cosign = good;
    m.token_cosign.root.len = 31;
    case_refused(case_call(fd, &m), ERR_FORMAT);
    m.token_cosign = good;
    m.token_cosign.size = 0;
    case_refused(case_call(fd, &m), ERR_FORMAT);
    m.token_cosign = good;
    m.token_cosign.time_s = 0;
    case_refused(case_call(fd, &m), ERR_FORMAT);
    m.token_cosign.time_s = (uint64_t)INT64_MAX + 1;
    case_refused(case_call(fd, &m), ERR_FORMAT);
    (void)close(fd);
}

/* Records of gossip are records too, but not of this socket: refused like what does not parse, and nobody dies. */
static void test_gossip_is_not_served(void **state)
{
    (void)state;
    struct message m = case_gossip(), get = {.type = MESSAGE_TOKEN_PUBLIC_GET, .token_public_get = {.id = 3}};
    int fd = case_dial("");
    for (int i = 0; i < 3; i++) {
        struct message *reply = case_call(fd, &m);
        assert_int_equal(reply->type, MESSAGE_TOKEN_FAILURE);
        assert_int_equal(reply->token_failure.id, 0);
        case_refused(reply, ERR_ORDER);
    }
    struct message *reply = case_call(fd, &get);
    assert_int_equal(reply->type, MESSAGE_TOKEN_PUBLIC);
    message_free(reply);
    (void)close(fd);
    fd = case_dial(".leaf");
    case_refused(case_call(fd, &m), ERR_ORDER);
    (void)close(fd);
}

static void test_public(void **state)
{
    (void)state;
    struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET, .token_public_get = {.id = 3}};
    int fd = case_dial("");
    struct message *reply = case_call(fd, &m);
    assert_int_equal(reply->type, MESSAGE_TOKEN_PUBLIC);
    const struct msg_token_public *p = &reply->token_public;
    assert_true(bytes_equal(p->kem, BYTES_OF(world.kem)));
    assert_true(bytes_equal(p->seal, BYTES_OF(world.seal)));
    assert_true(bytes_equal(p->peer, BYTES_OF(world.peer)));
    assert_true(bytes_equal(p->log, BYTES_OF(world.log)));
    assert_int_equal(p->profile, 1);
    assert_int_equal(identity_issued(p->identity, p->identity), 0);
    message_free(reply);
    (void)close(fd);
}

static struct message leaf_request(struct bytes spki)
{
    struct clock clock = clock_system();
    uint64_t now = clock.now_ms(clock.arg);
    return (struct message){.type = MESSAGE_TOKEN_LEAF,
                            .token_leaf = {.id = 9,
                                           .spki = spki,
                                           .not_before_ms = now - 300000,
                                           .not_after_ms = now + 86400000,
                                           .address = bytes_str("127.0.0.1")}};
}

static void leaf_refused(struct message m, int code)
{
    int fd = case_dial(".leaf");
    case_refused(case_call(fd, &m), code);
    (void)close(fd);
}

static void test_leaf(void **state)
{
    (void)state;
    uint8_t spki[EC_SPKI_LEN];
    ec_point_spki(world.e_point, spki);
    struct message m = leaf_request(BYTES_OF(spki)), get = {.type = MESSAGE_TOKEN_PUBLIC_GET};
    int fd = case_dial(".leaf"), main_fd = case_dial("");
    struct message *reply = case_call(fd, &m), *public = case_call(main_fd, &get);
    assert_int_equal(reply->type, MESSAGE_TOKEN_CERTIFICATE);
    assert_int_equal(identity_issued(public->token_public.identity, reply->token_certificate.certificate), 0);
    uint8_t want[HASH_LEN], got[HASH_LEN];
    ec_point_spki_hash(world.e_point, want);
    assert_int_equal(identity_cert_key_hash(reply->token_certificate.certificate, got), 0);
    assert_memory_equal(want, got, HASH_LEN);
    message_free(reply);
    message_free(public);
    (void)close(fd);
    (void)close(main_fd);

    struct message bad = m;
    bad.token_leaf.not_after_ms = m.token_leaf.not_before_ms + 7ull * 86400000 + 1;
    leaf_refused(bad, ERR_EXPIRED);
    bad = m;
    bad.token_leaf.not_before_ms += 2 * 86400000; /* a leaf for later */
    bad.token_leaf.not_after_ms += 2 * 86400000;
    leaf_refused(bad, ERR_EXPIRED);
    spki[90] ^= 1; /* off the curve */
    leaf_refused(m, ERR_FORMAT);
    leaf_refused(get, ERR_ORDER);
}

/* ---- refusals: one change to a right request each */

static uint8_t scratch[EC_POINT_LEN];
static char chain_text[4096];

static void replace_chain(struct world_request *r, const char *from, const char *to)
{
    const char *at = strstr(world.chain, from);
    assert_non_null(at);
    (void)snprintf(chain_text, sizeof(chain_text), "%.*s%s%s", (int)(at - world.chain), world.chain, to,
                   at + strlen(from));
    r->m.token_release.chain = bytes_str(chain_text);
}

static struct bytes flipped(struct bytes from, size_t at)
{
    static uint8_t copy[SEALED_LEN + EC_POINT_LEN];
    assert_true(from.len <= sizeof(copy));
    memcpy(copy, from.p, from.len);
    copy[at] ^= 1;
    return BYTES(copy, from.len);
}

#define CHANGE(name, ...)                                                                                              \
    static void name(struct world_request *r)                                                                          \
    {                                                                                                                  \
        struct msg_token_release *m = &r->m.token_release;                                                             \
        (void)m;                                                                                                       \
        __VA_ARGS__                                                                                                    \
    }
CHANGE(previous_fewer, m->previous.count = 1;)
CHANGE(previous_none, m->previous.count = 0;)
CHANGE(previous_more, r->previous[2] = (struct msg_token_peer){3, bytes_str("n5"), BYTES_OF(world.gate_point[2]),
                                                               BYTES_OF(world.gate_link[2])};
       m->previous.count = 3;)
CHANGE(previous_twice, r->previous[1] = r->previous[0];)
CHANGE(previous_unlisted, r->previous[1].node = bytes_str("n9");)
CHANGE(previous_other_slot, r->previous[1].slot = 3;)
CHANGE(previous_order, struct msg_token_peer swap = r->previous[0]; r->previous[0] = r->previous[1];
       r->previous[1] = swap;)
CHANGE(previous_off_curve, r->previous[1].point = flipped(r->previous[1].point, 64);)
CHANGE(previous_no_link, r->previous[1].link_hash = BYTES_NONE;)
CHANGE(previous_our_key, r->previous[1].point = BYTES_OF(world.peer);)
CHANGE(prevhash_other, m->prevhash = flipped(m->prevhash, 0);)
CHANGE(next_fewer, m->next.count = 1;)
CHANGE(next_unlisted, r->next[0].node = bytes_str("n9");)
CHANGE(next_order, struct msg_token_peer swap = r->next[0]; r->next[0] = r->next[1]; r->next[1] = swap;)
CHANGE(next_twice, r->next[1] = r->next[0];)
CHANGE(next_off_curve, r->next[1].point = flipped(r->next[1].point, 40);)
CHANGE(next_no_link, m->link_hash = BYTES_NONE;)
CHANGE(e_off_curve, m->session_key = flipped(m->session_key, 64);)
CHANGE(e_compressed, memcpy(scratch, m->session_key.p, 33); scratch[0] = 0x02; m->session_key = BYTES(scratch, 33);)
CHANGE(e_zero, memset(scratch, 0, sizeof(scratch)); scratch[0] = 0x04; m->session_key = BYTES_OF(scratch);)
CHANGE(e_our_peer, m->session_key = BYTES_OF(world.peer);)
CHANGE(e_our_kem, m->session_key = BYTES_OF(world.kem);)
CHANGE(r_off_curve, m->point = flipped(m->point, 64);)
CHANGE(r_other, m->point = BYTES_OF(world.e_point);)
CHANGE(sealed_flipped, m->sealed = flipped(m->sealed, 71);)
CHANGE(sealed_short, m->sealed.len = 64;)
CHANGE(owner_other, m->owner = flipped(m->owner, 0);)
CHANGE(policy_other, m->policy_name = bytes_str("db-polizy");)
CHANGE(policy_bad, m->policy_name = bytes_str("DB policy");)
CHANGE(envelope_other, m->envelope_id = flipped(m->envelope_id, 3);)
CHANGE(generation_other, m->generation = 2;)
CHANGE(stage_other, m->stage = 1;)
CHANGE(stage_beyond, m->stage = 4;)
CHANGE(stage_zero, m->stage = 0;)
CHANGE(slot_other, m->slot = 2;)
CHANGE(slot_none, m->slot = 9;)
CHANGE(tag_profile_other, m->tag_profile = 2;)
CHANGE(nonce_short, m->client_nonce.len = 31;)
CHANGE(chain_network, replace_chain(r, "example.test", "another.test");)
CHANGE(chain_need, replace_chain(r, "need: 2", "need: 3");)
CHANGE(chain_cut, m->chain.len -= 3;)
CHANGE(chain_none, m->chain = BYTES_NONE;)

static const struct {
    const char *name;
    void (*change)(struct world_request *r);
    int code;
} refusals[] = {
#define REFUSAL(name, code)                                                                                            \
    {                                                                                                                  \
#name, name, code                                                                                              \
    }
    REFUSAL(previous_fewer, ERR_LINK),       REFUSAL(previous_none, ERR_LINK),
    REFUSAL(previous_more, ERR_LINK),        REFUSAL(previous_twice, ERR_LINK),
    REFUSAL(previous_unlisted, ERR_LINK),    REFUSAL(previous_other_slot, ERR_LINK),
    REFUSAL(previous_order, ERR_LINK),       REFUSAL(previous_off_curve, ERR_LINK),
    REFUSAL(previous_no_link, ERR_FORMAT),   REFUSAL(previous_our_key, ERR_LINK),
    REFUSAL(prevhash_other, ERR_LINK),       REFUSAL(next_fewer, ERR_CHAIN),
    REFUSAL(next_unlisted, ERR_CHAIN),       REFUSAL(next_order, ERR_CHAIN),
    REFUSAL(next_twice, ERR_CHAIN),          REFUSAL(next_off_curve, ERR_CHAIN),
    REFUSAL(next_no_link, ERR_FORMAT),       REFUSAL(e_off_curve, ERR_SESSION_KEY),
    REFUSAL(e_compressed, ERR_SESSION_KEY),  REFUSAL(e_zero, ERR_SESSION_KEY),
    REFUSAL(e_our_peer, ERR_SESSION_KEY),    REFUSAL(e_our_kem, ERR_SESSION_KEY),
    REFUSAL(r_off_curve, ERR_FORMAT),        REFUSAL(r_other, ERR_TOKEN),
    REFUSAL(sealed_flipped, ERR_TOKEN),      REFUSAL(sealed_short, ERR_FORMAT),
    REFUSAL(owner_other, ERR_TOKEN),         REFUSAL(policy_other, ERR_TOKEN),
    REFUSAL(policy_bad, ERR_FORMAT),         REFUSAL(envelope_other, ERR_TOKEN),
    REFUSAL(generation_other, ERR_TOKEN),    REFUSAL(stage_other, ERR_STAGE),
    REFUSAL(stage_beyond, ERR_STAGE),        REFUSAL(stage_zero, ERR_STAGE),
    REFUSAL(slot_other, ERR_STAGE),          REFUSAL(slot_none, ERR_STAGE),
    REFUSAL(tag_profile_other, ERR_VERSION), REFUSAL(nonce_short, ERR_FORMAT),
    REFUSAL(chain_network, ERR_NETWORK),     REFUSAL(chain_need, ERR_LINK),
    REFUSAL(chain_cut, ERR_FORMAT),          REFUSAL(chain_none, ERR_FORMAT),
#undef REFUSAL
};

static void test_refusals(void **state)
{
    (void)state;
    int fd = case_dial("");
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        struct world_request r;
        token_world_request(&world, &r);
        refusals[i].change(&r);
        print_message("refusal: %s\n", refusals[i].name);
        case_refused(case_call(fd, &r.m), refusals[i].code);
    }
    struct world_request r; /* and nothing of all that hurt it */
    struct err err = {0};
    token_world_request(&world, &r);
    struct message *reply = case_call(fd, &r.m);
    assert_int_equal(reply->type, MESSAGE_TOKEN_ANSWER);
    assert_int_equal(token_world_open(&world, reply->token_answer.answer, &err), 0);
    message_free(reply);
    (void)close(fd);
}

/* Whatever enters the locks or the session's key changes what opens: the answer of another session is of no use here.
 */
static void test_locks_bind(void **state)
{
    (void)state;
    struct world_request r;
    struct err err = {0};
    uint8_t other_nonce[NONCE_LEN] = {1}, other_link[HASH_LEN] = {2}, other_prev[HASH_LEN];
    int fd = case_dial("");
    token_world_request(&world, &r);
    r.m.token_release.client_nonce = BYTES_OF(other_nonce); /* another sid */
    struct message *reply = case_call(fd, &r.m);
    assert_int_equal(reply->type, MESSAGE_TOKEN_ANSWER);
    assert_int_not_equal(token_world_open(&world, reply->token_answer.answer, &err), 0);
    message_free(reply);
    token_world_request(&world, &r);
    r.m.token_release.link_hash = BYTES_OF(other_link); /* only the tags that we mint */
    reply = case_call(fd, &r.m);
    assert_int_not_equal(token_world_open(&world, reply->token_answer.answer, &err), 0);
    assert_non_null(strstr(err.text, "tag"));
    message_free(reply);
    token_world_request(&world, &r);
    r.previous[0].link_hash = BYTES_OF(other_link);
    uint8_t links[2][HASH_LEN];
    memcpy(links[0], other_link, HASH_LEN);
    memcpy(links[1], world.gate_link[1], HASH_LEN);
    context_prevhash((const uint8_t(*)[HASH_LEN])links, 2, other_prev);
    r.m.token_release.prevhash = BYTES_OF(other_prev);
    reply = case_call(fd, &r.m);
    assert_int_equal(reply->type, MESSAGE_TOKEN_ANSWER);
    assert_int_not_equal(token_world_open(&world, reply->token_answer.answer, &err), 0);
    message_free(reply);
    (void)close(fd);
}

static void test_rubbish(void **state)
{
    (void)state;
    static const uint8_t rubbish[][4] = {{0x40, 0xff, 0xff, 0xff}, {0x01, 0, 0, 0}, {0xff, 1, 2, 3}};
    uint8_t record[1024];
    struct message *reply = NULL;
    int fd = case_dial("");
    for (size_t i = 0; i < sizeof(rubbish) / sizeof(rubbish[0]); i++) {
        assert_int_equal(send(fd, rubbish[i], sizeof(rubbish[i]), MSG_NOSIGNAL), sizeof(rubbish[i]));
        ssize_t n = recv(fd, record, sizeof(record), 0);
        assert_true(n > 0);
        assert_int_equal(record_unpack(BYTES(record, (size_t)n), &reply, NULL), 0);
        assert_int_equal(reply->type, MESSAGE_TOKEN_FAILURE);
        assert_int_equal(reply->token_failure.id, 0);
        message_free(reply);
    }
    (void)close(fd);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_release_opens),
        cmocka_unit_test(test_sign),
        cmocka_unit_test(test_cosign),
        cmocka_unit_test(test_cosign_refusals),
        cmocka_unit_test(test_gossip_is_not_served),
        cmocka_unit_test(test_public),
        cmocka_unit_test(test_leaf),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_locks_bind),
        cmocka_unit_test(test_rubbish),
    };
    int rc = case_begin(argc, argv);
    return rc != 0 ? rc : cmocka_run_group_tests_name("token", tests, case_start, case_end);
}
