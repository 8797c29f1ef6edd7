/* fork_test: what proves that a node showed two logs, and that nothing less does. */
#include "common/ledger/fork.h"
#include "tests/lib/cosigned_notes.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

enum { LEAVES = 40 };
#define ORIGIN "example.test/n1/log"
static const struct bytes author = {(const uint8_t *)"n1", 2};

static struct ed25519_key *secret_key, *other_secret, *mirror_secret;
static struct note_key key, other_key, mirror_key;
/* Two histories that part at entry 11: nodes[which][level][index]. */
static uint8_t nodes[2][8][LEAVES][HASH_LEN];

static struct ed25519_key *make_key(const char *name, struct note_key *ret)
{
    struct ed25519_key *k = NULL;
    uint8_t public[ED25519_PUBLIC_LEN];
    assert_int_equal(ed25519_key_new(&k, NULL), 0);
    ed25519_key_public(k, public);
    assert_int_equal(note_key_make(name, public, ret), 0);
    return k;
}

static void keep_node(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    memcpy(nodes[*(const int *)arg][level][index], hash, HASH_LEN);
}

static int read_node(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN])
{
    memcpy(ret, nodes[*(const int *)arg][level][index], HASH_LEN);
    return 0;
}

static int setup_all(void **state)
{
    (void)state;
    secret_key = make_key(ORIGIN, &key);
    other_secret = make_key("example.test/n2/log", &other_key);
    mirror_secret = make_key("example.test/n3/mirror", &mirror_key);
    for (int which = 0; which < 2; which++) {
        struct merkle_range r;
        merkle_range_init(&r);
        for (int i = 0; i < LEAVES; i++) {
            uint8_t entry[2] = {(uint8_t)i, (uint8_t)(i >= 11 ? which : 0)}, leaf[HASH_LEN];
            merkle_leaf(BYTES_OF(entry), leaf);
            merkle_range_append(&r, leaf, keep_node, &which);
        }
    }
    return 0;
}

static int teardown_all(void **state)
{
    (void)state;
    ed25519_key_free(secret_key);
    ed25519_key_free(other_secret);
    ed25519_key_free(mirror_secret);
    return 0;
}

/* One side: the head of one history at a size, and a leaf of it. */
struct side {
    struct fork_side side;
    struct buf note;
    uint8_t path[MERKLE_PROOF_MAX][HASH_LEN];
};

static void side_init(struct side *s, int which, uint64_t size, uint64_t index, const struct ed25519_key *signer,
                      const char *name)
{
    struct merkle_range r;
    struct checkpoint c = {.size = size};
    struct buf text;
    struct err err = {.code = 0};
    unsigned count = 0;
    merkle_range_init(&r);
    for (uint64_t i = 0; i < size; i++)
        merkle_range_append(&r, nodes[which][0][i], NULL, NULL);
    merkle_range_root(&r, c.root);
    strcpy(c.origin, name);
    buf_init(&text, CHECKPOINT_MAX);
    buf_init(&s->note, CHECKPOINT_MAX);
    checkpoint_text(&c, &text);
    assert_int_equal(note_sign(buf_view(&text), name, signer, &s->note, &err), 0);
    buf_done(&text);
    s->side.note = buf_view(&s->note);
    if (index < size) {
        assert_int_equal(merkle_inclusion(index, size, read_node, &which, s->path, &count), 0);
        memcpy(s->side.leaf, nodes[which][0][index], HASH_LEN);
    }
    s->side.path = (const uint8_t(*)[HASH_LEN])s->path;
    s->side.path_count = count;
}

/* A fork of the heads of `size_a` in history 0 and `size_b` in history 1. */
static int make(uint64_t size_a, uint64_t size_b, uint64_t index, bool swap, struct buf *ret, struct err *err)
{
    struct side a = {.note.p = NULL}, b = {.note.p = NULL};
    side_init(&a, 0, size_a, index, secret_key, ORIGIN);
    side_init(&b, 1, size_b, index, secret_key, ORIGIN);
    int rc = fork_make(author, &key, index, swap ? &b.side : &a.side, swap ? &a.side : &b.side, ret, err);
    buf_done(&a.note);
    buf_done(&b.note);
    return rc;
}

static const struct {
    uint64_t size_a, size_b, index;
} forks[] = {{20, 20, 0}, {12, 12, 0}, {20, 33, 11}, {33, 20, 19}, {12, 40, 11}, {32, 31, 15}, {9, 9, 0}};
enum { GOOD = sizeof(forks) / sizeof(forks[0]) - 1 }; /* the last is none: before entry 11 the two are one */

static void forks_are_proven(void **state)
{
    (void)state;
    for (size_t i = 0; i < GOOD; i++) {
        struct buf one, two;
        struct fork_seen seen;
        struct err err = {.code = 0};
        char name[8];
        buf_init(&one, FORK_MAX);
        buf_init(&two, FORK_MAX);
        if (make(forks[i].size_a, forks[i].size_b, forks[i].index, false, &one, &err) != 0)
            fail_msg("%zu: %s", i, err.text);
        assert_int_equal(make(forks[i].size_a, forks[i].size_b, forks[i].index, true, &two, &err), 0);
        assert_true(bytes_equal(buf_view(&one), buf_view(&two))); /* whoever finds it */
        assert_int_equal(fork_verify(buf_view(&one), &key, &seen, &err), 0);
        assert_true(bytes_is(seen.author, "n1"));
        assert_int_equal(seen.same_size, forks[i].size_a == forks[i].size_b);
        assert_int_equal(seen.index, seen.same_size ? 0 : forks[i].index);
        assert_true((seen.a.size == forks[i].size_a && seen.b.size == forks[i].size_b) ||
                    (seen.b.size == forks[i].size_a && seen.a.size == forks[i].size_b));
        assert_true(bytes_compare(seen.note_a, seen.note_b) < 0);
        message_free(seen.owner);
        assert_int_equal(fork_author(buf_view(&one), name, sizeof(name), &err), 0);
        assert_string_equal(name, "n1");
        assert_int_equal(fork_author(buf_view(&one), name, 2, &err), ERR_FORMAT);
        assert_int_equal(fork_verify(buf_view(&one), &other_key, &seen, &err), ERR_SIGNATURE);
        buf_done(&one);
        buf_done(&two);
    }
}

/* Without cosignatures of strangers every single bit of it counts. */
static void altered_forks_are_refused(void **state)
{
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        struct buf fork;
        struct fork_seen seen;
        struct err err = {.code = 0};
        buf_init(&fork, FORK_MAX);
        assert_int_equal(make(forks[i].size_a, forks[i].size_b, forks[i].index, false, &fork, &err), 0);
        for (size_t bit = 0; bit < 8 * fork.len; bit++) {
            fork.p[bit / 8] ^= (uint8_t)(1 << bit % 8);
            int rc = fork_verify(buf_view(&fork), &key, &seen, &err);
            if (rc != ERR_FORMAT && rc != ERR_SIGNATURE && rc != ERR_PROOF)
                fail_msg("fork %zu, bit %zu: %d", i, bit, rc);
            fork.p[bit / 8] ^= (uint8_t)(1 << bit % 8);
        }
        for (size_t len = 0; len < fork.len; len++)
            assert_int_not_equal(fork_verify(BYTES(fork.p, len), &key, &seen, &err), 0);
        buf_done(&fork);
    }
}

/* An honest log has many heads, at one size only one root, and each leaf once: no pair of them makes a fork. */
static void honest_logs_are_not_accused(void **state)
{
    (void)state;
    struct buf fork;
    buf_init(&fork, FORK_MAX);
    for (uint64_t a = 1; a <= LEAVES; a += 3)
        for (uint64_t b = 1; b <= LEAVES; b += 2) {
            struct side one = {.note.p = NULL}, two = {.note.p = NULL};
            struct err err = {.code = 0};
            uint64_t index = a < b ? a - 1 : b - 1;
            side_init(&one, 0, a, index, secret_key, ORIGIN);
            side_init(&two, 0, b, index, secret_key, ORIGIN);
            assert_int_equal(fork_make(author, &key, index, &one.side, &two.side, &fork, &err), ERR_PROOF);
            buf_done(&one.note);
            buf_done(&two.note);
        }
    struct err err = {.code = 0};
    assert_int_equal(make(9, 9, 0, false, &fork, &err), ERR_PROOF);
    assert_int_equal(make(20, 33, 10, false, &fork, &err), ERR_PROOF); /* the same leaf on both sides */
    assert_int_equal(fork.len, 0);
    buf_done(&fork);
}

/* What a forger may put together. */
static void nothing_less_is_a_fork(void **state)
{
    (void)state;
    struct side a = {.note.p = NULL}, b = {.note.p = NULL}, foreign = {.note.p = NULL};
    struct buf fork;
    struct err err = {.code = 0};
    buf_init(&fork, FORK_MAX);
    side_init(&a, 0, 20, 15, secret_key, ORIGIN);
    side_init(&b, 1, 33, 15, secret_key, ORIGIN);
    side_init(&foreign, 1, 33, 15, other_secret, ORIGIN);
    assert_int_equal(fork_make(author, &key, 15, &a.side, &foreign.side, &fork, &err), ERR_SIGNATURE);
    assert_int_equal(fork_make(bytes_str("n2"), &key, 15, &a.side, &b.side, &fork, &err), ERR_SIGNATURE);
    assert_int_equal(fork_make(bytes_str("1"), &key, 15, &a.side, &b.side, &fork, &err), ERR_SIGNATURE);
    assert_int_equal(fork_make(bytes_str("test/n1"), &key, 15, &a.side, &b.side, &fork, &err), ERR_FORMAT);
    assert_int_equal(fork_make(author, &key, 16, &a.side, &b.side, &fork, &err), ERR_PROOF);
    assert_int_equal(fork_make(author, &key, 33, &a.side, &b.side, &fork, &err), ERR_PROOF);
    a.side.leaf[0] ^= 1;
    assert_int_equal(fork_make(author, &key, 15, &a.side, &b.side, &fork, &err), ERR_PROOF);
    a.side.leaf[0] ^= 1;
    a.side.path_count--;
    assert_int_equal(fork_make(author, &key, 15, &a.side, &b.side, &fork, &err), ERR_PROOF);
    a.side.path_count = MERKLE_PROOF_MAX + 1;
    assert_int_equal(fork_make(author, &key, 15, &a.side, &b.side, &fork, &err), ERR_FORMAT);
    assert_int_equal(fork.len, 0);
    buf_done(&a.note);
    buf_done(&b.note);
    buf_done(&foreign.note);
    buf_done(&fork);
}

/* The other order, or leaves that equal sizes do not need, would be a second spelling of one proof. */
static void one_spelling(void **state)
{
    (void)state;
    struct buf fork, again;
    struct err err = {.code = 0};
    struct message *m = NULL;
    struct fork_seen seen;
    uint8_t hash[HASH_LEN] = {1};
    buf_init(&fork, FORK_MAX);
    buf_init(&again, FORK_MAX);
    assert_int_equal(make(20, 20, 0, false, &fork, &err), 0);
    assert_int_equal(message_unpack(MESSAGE_FORK, buf_view(&fork), &m, &err), 0);
    struct message copy = {.type = MESSAGE_FORK, .fork = m->fork};
    copy.fork.note_a = m->fork.note_b;
    copy.fork.note_b = m->fork.note_a;
    assert_int_equal(message_pack(&copy, &again, &err), 0);
    assert_int_equal(fork_verify(buf_view(&again), &key, &seen, &err), ERR_FORMAT);
    copy.fork = m->fork;
    copy.fork.leaf_a = BYTES_OF(hash);
    again.len = 0;
    assert_int_equal(message_pack(&copy, &again, &err), 0);
    assert_int_equal(fork_verify(buf_view(&again), &key, &seen, &err), ERR_FORMAT);
    copy.fork = m->fork;
    copy.fork.index = 3;
    again.len = 0;
    assert_int_equal(message_pack(&copy, &again, &err), 0);
    assert_int_equal(fork_verify(buf_view(&again), &key, &seen, &err), ERR_FORMAT);
    message_free(m);
    buf_done(&fork);
    buf_done(&again);
}

/* Cosigned notes prove as much; and who cosigned both sides can be read off them. */
static void cosigned_notes_prove_as_much(void **state)
{
    (void)state;
    struct side side[2] = {{.note.p = NULL}, {.note.p = NULL}};
    struct buf fork;
    struct err err = {.code = 0};
    struct fork_seen seen;
    struct mirrors mirrors = {.count = 1};
    mirrors.key[0] = mirror_key;
    buf_init(&fork, FORK_MAX);
    for (int i = 0; i < 2; i++) {
        struct buf message, next;
        struct checkpoint c;
        uint8_t sig[COSIGN_LEN] = {0};
        side_init(&side[i], i, 20, 20, secret_key, ORIGIN);
        assert_int_equal(checkpoint_open(side[i].side.note, &key, &c, &err), 0);
        buf_init(&message, CHECKPOINT_MAX);
        buf_init(&next, CHECKPOINT_MAX);
        sig[7] = 9;
        assert_int_equal(cosign_message(&c, 9, &message), 0);
        assert_int_equal(ed25519_sign(mirror_secret, buf_view(&message), sig + 8), 0);
        assert_int_equal(cosign_add(side[i].side.note, &mirror_key, sig, &next, &err), 0);
        buf_done(&message);
        buf_done(&side[i].note);
        side[i].note = next;
        side[i].side.note = buf_view(&next);
    }
    assert_int_equal(fork_make(author, &key, 0, &side[0].side, &side[1].side, &fork, &err), 0);
    assert_int_equal(fork_verify(buf_view(&fork), &key, &seen, &err), 0);
    unsigned a = 0, b = 0;
    assert_int_equal(cosign_count(seen.note_a, &mirrors, NULL, &a, &err), 0);
    assert_int_equal(cosign_count(seen.note_b, &mirrors, NULL, &b, &err), 0);
    assert_int_equal(a + b, 2);
    message_free(seen.owner);
    buf_done(&side[0].note);
    buf_done(&side[1].note);
    buf_done(&fork);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(forks_are_proven),
        cmocka_unit_test(altered_forks_are_refused),
        cmocka_unit_test(honest_logs_are_not_accused),
        cmocka_unit_test(nothing_less_is_a_fork),
        cmocka_unit_test(one_spelling),
        cmocka_unit_test(cosigned_notes_prove_as_much),
    };
    return cmocka_run_group_tests(tests, setup_all, teardown_all);
}
