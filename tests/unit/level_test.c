/* level_test: tests which protocol level two releases agree on, and what the older one is sent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "common/crypto/hash.h"
#include "common/net/alpn.h"
#include "proto/level.h"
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
    assert_int_equal(agreed("\002h2\013enfilade/02"), 1);
    assert_int_equal(agreed("\077enfilade/2"), 1); /* cut off */
    assert_int_equal(agreed(""), 1);
    buf_done(&ours);
}

static void an_older_release_is_named(void **state)
{
    (void)state;
    struct err err = {.code = 0};
    assert_int_equal(alpn_explain_older("n1", 10, &err), ERR_VERSION);
    assert_string_equal(err.text, "n1 runs release 0.10, which is too old: upgrade it to release 0.11 or later");
}

/* Takes the place of shape_find, and marks GossipSession.release with the newest level. */
const struct shape *__real_shape_find(enum message_type type);
const struct shape *__wrap_shape_find(enum message_type type);
static bool is_marked;

const struct shape *__wrap_shape_find(enum message_type type)
{
    static struct shape marked;
    static struct shape_field fields[2];
    if (!is_marked || type != MESSAGE_GOSSIP_SESSION)
        return __real_shape_find(type);

    marked = *__real_shape_find(type);
    memcpy(fields, marked.fields, sizeof(fields));
    fields[1].level = LEVEL_NEWEST_CONNECTION;
    marked.fields = fields;
    return &marked;
}

static void assert_packed(unsigned level, const char *expected)
{
    const struct message m = {
        .type = MESSAGE_GOSSIP_SESSION, .gossip_session = {bytes_str("s"), bytes_str("r")}, .level = level};
    struct buf wire;
    buf_init(&wire, 64);
    assert_int_equal(message_pack(&m, &wire, NULL), 0);
    assert_string_equal(buf_cstr(&wire), expected);
    buf_done(&wire);
}

static void a_reader_gets_no_field_of_a_higher_level(void **state)
{
    (void)state;
    is_marked = true;
    assert_packed(LEVEL_NEWEST_CONNECTION - 1, "\012\001s");
    assert_packed(LEVEL_NEWEST_CONNECTION, "\012\001s\022\001r");
    assert_packed(0, "\012\001s\022\001r");
    is_marked = false;
}

static void describe(const struct shape *s, struct buf *out)
{
    for (unsigned i = 0; i < s->field_count; i++) {
        const struct shape_field *f = &s->fields[i];
        if (f->level > LEVEL_OLDEST_PEER)
            continue;
        buf_printf(out, "%u %d %zu (", s->descriptor->fields[i].id, (int)s->descriptor->fields[i].type, f->max);
        if (f->sub != NULL)
            describe(f->sub, out);
        buf_str(out, ")");
    }
}

/* Hashes the number, type and limit of each field that the oldest peer reads. If this fails, a new field lacks its
 * SINCE in shape.c, or a new message must be left out here. The hash changes only with LEVEL_OLDEST_PEER. */
static void the_level_of_the_oldest_peer_is_frozen(void **state)
{
    (void)state;
    struct buf all;
    buf_init(&all, (size_t)1024 * 1024);
    for (unsigned type = 0; type <= UINT8_MAX; type++) {
        const struct shape *shape = shape_find((enum message_type)type);
        if (shape == NULL)
            continue;
        buf_printf(&all, "\n%u ", type);
        describe(shape, &all);
    }
    assert_true(buf_ok(&all));

    uint8_t hash[HASH_LEN];
    char hex[2 * HASH_LEN + 1];
    sha256(buf_view(&all), hash);
    hex_encode(BYTES(hash, 8), hex);
    buf_done(&all);
    assert_string_equal(hex, "eafcccda4a142525");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_highest_common_level_is_chosen),
                                       cmocka_unit_test(an_older_release_is_named),
                                       cmocka_unit_test(a_reader_gets_no_field_of_a_higher_level),
                                       cmocka_unit_test(the_level_of_the_oldest_peer_is_frozen)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
