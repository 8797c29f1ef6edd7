/* level_test: tests which protocol level two releases agree on, and what the older one is sent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/crypto/hash.h"
#include "common/crypto/signature.h"
#include "common/net/alpn.h"
#include "proto/message.h"
#include "proto/shape.h"

static unsigned agreed(const char *offer)
{
    return alpn_level(alpn_choose(bytes_str(offer)));
}

static void the_highest_common_level_is_chosen(void **state)
{
    struct buf ours;
    (void)state;
    buf_init(&ours, ALPN_OFFER_MAX);
    alpn_offer(&ours);
    assert_int_equal(agreed(buf_cstr(&ours)), LEVEL_NEWEST_CONNECTION);
    assert_int_equal(agreed("\012enfilade/1\013enfilade/99\012enfilade/2"), 2);
    assert_int_equal(agreed("\002h2\013enfilade/02"), LEVEL_FIRST);
    assert_int_equal(agreed("\077enfilade/2"), LEVEL_FIRST); /* cut off */
    assert_int_equal(agreed(""), LEVEL_FIRST);
    buf_done(&ours);
}

static void a_reader_gets_no_field_of_a_higher_level(void **state)
{
    static const char *const wanted[] = {"\012\001s\022\001r", "\012\001s", "\012\001s\022\001r"};
    struct message m = {.type = MESSAGE_GOSSIP_SESSION, .gossip_session = {bytes_str("s"), bytes_str("r")}};
    (void)state;
    for (m.level = 0; m.level <= 2; m.level++) {
        struct buf wire;
        struct err err = {.code = 0};
        buf_init(&wire, 64);
        assert_int_equal(message_pack(&m, &wire, &err), 0);
        assert_string_equal(buf_cstr(&wire), wanted[m.level]);
        buf_done(&wire);
    }
}

/* Level 5 has raised the limits of two lists of documents, and level 9 those of an approver's signatures. Below those
 * levels, nodes send no more than before. */
static size_t limit_at(const struct shape_field *f, unsigned level)
{
    if (f->max == SIGNATURE_MAX_LEN && level < LEVEL_SSHSIG)
        return ED25519_SIGNATURE_LEN;

    const bool is_raised = f == &shape_find(MESSAGE_VIEW)->fields[0] || f == &shape_find(MESSAGE_FEED)->fields[0];
    return is_raised && level < 5 && f->max > 512 ? 512 : f->max;
}

static void describe(const struct shape *s, unsigned level, struct buf *out)
{
    for (unsigned i = 0; i < s->field_count; i++) {
        const struct shape_field *f = &s->fields[i];
        if (f->level > level)
            continue;
        buf_printf(out, "%u %d %zu (", i + 1, (int)s->descriptor->fields[i].type, limit_at(f, level));
        if (f->sub != NULL)
            describe(f->sub, level, out);
        buf_str(out, ")");
    }
}

static void assert_hash(struct buf *description, const char *expected)
{
    uint8_t hash[HASH_LEN];
    char hex[2 * HASH_LEN + 1];
    assert_true(buf_ok(description));
    sha256(buf_view(description), hash);
    hex_encode(BYTES(hash, 8), hex);
    buf_done(description);
    assert_string_equal(hex, expected);
}

/* Number, type and limit of each field of each message that release 0.1 has. If this fails, a new
 * field lacks its SINCE in shape.c: the hash stays. */
static void the_first_level_is_frozen(void **state)
{
    static const enum message_type ranges[][2] = {{MESSAGE_BEGIN, MESSAGE_GET_DOCUMENTS},
                                                  {MESSAGE_STATUS_GET, MESSAGE_FORKS},
                                                  {MESSAGE_TOKEN_RELEASE, MESSAGE_TOKEN_COSIGN},
                                                  {MESSAGE_GOSSIP_HELLO, MESSAGE_GOSSIP_OK},
                                                  {MESSAGE_ANSWER, MESSAGE_FORK}};
    struct buf all;
    (void)state;
    buf_init(&all, 65536);
    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++)
        for (enum message_type type = ranges[i][0]; type <= ranges[i][1]; type++)
            describe(shape_find(type), LEVEL_FIRST, &all);
    assert_hash(&all, "e0c9473bdeb2f19f");
}

static void describe_level(unsigned level, struct buf *out)
{
    for (unsigned type = 0; type <= UINT8_MAX; type++) {
        const struct shape *shape = shape_find((enum message_type)type);
        const bool is_of_level_5 = type == MESSAGE_PEER_STATE_GET || type == MESSAGE_PEER_STATE ||
                                   type == MESSAGE_SUBTREES_GET || type == MESSAGE_SUBTREES;
        if (shape == NULL || (is_of_level_5 && level < 5) || (type == MESSAGE_NAMES && level < LEVEL_NAMES) ||
            (type == MESSAGE_REQUEST_ENDING && level < LEVEL_ENDINGS))
            continue;
        buf_printf(out, "\n%u %u ", level, type);
        describe(shape, level, out);
    }
}

/* The same for all messages, as each of the levels 2 to 6 sees them. Leave out those of later levels above. */
static void the_later_levels_are_frozen(void **state)
{
    struct buf all;
    (void)state;
    buf_init(&all, (size_t)1024 * 1024);
    for (unsigned level = 2; level <= 4; level++)
        describe_level(level, &all);
    assert_hash(&all, "a4aa7fa6263bac58");

    buf_init(&all, (size_t)1024 * 1024);
    describe_level(5, &all);
    assert_hash(&all, "54ac127b01869eec");

    buf_init(&all, (size_t)1024 * 1024);
    describe_level(6, &all);
    assert_hash(&all, "6d26fc58c57a74e0");
}

static void a_feature_is_refused_only_below_its_level(void **state)
{
    (void)state;
    struct err err = {.code = 0};
    assert_int_equal(level_require(3, 3, &err, ERR_POLICY, "a key"), 0);
    assert_int_equal(level_require(LEVEL_NEWEST + 1, 3, &err, ERR_POLICY, "a key"), 0);
    assert_int_equal(err.code, 0);

    assert_int_equal(level_require(2, 3, NULL, ERR_CHAIN, "a key"), ERR_CHAIN);
    assert_int_equal(level_require(2, 3, &err, ERR_POLICY, "a key of type %s", "rsa"), ERR_POLICY);
    assert_int_equal(err.code, ERR_POLICY);
    assert_string_equal(err.text, "a key of type rsa needs level 3, but the network is at level 2: upgrade every node "
                                  "and signer service, then run `enfilade document status --level 3`");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_feature_is_refused_only_below_its_level),
                                       cmocka_unit_test(the_highest_common_level_is_chosen),
                                       cmocka_unit_test(a_reader_gets_no_field_of_a_higher_level),
                                       cmocka_unit_test(the_first_level_is_frozen),
                                       cmocka_unit_test(the_later_levels_are_frozen)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
