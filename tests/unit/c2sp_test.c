/* c2sp_test: tests the C2SP formats that auditors and witnesses accept beyond those that nodes write, and the
 * checkpoint at which an export ends. */
#include "common/ledger/checkpoint_set.h"
#include "common/ledger/policy_file.h"
#include "common/ledger/receipt.h"
#include "common/ledger/submission.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define ROOT "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="
#define TEXT "log.example\n0\n" ROOT "\nan extension\n"
#define ML_DSA_LINE_LEN (4 + 8 + 2420)
#define KEY_COUNT (COSIGN_KEYS_MAX + 1)

static struct note_key keys[KEY_COUNT], log_key;
static uint8_t cosignatures[KEY_COUNT][COSIGN_LEN];
static struct buf signed_note;
static struct policy_file policy;

static struct ed25519_key *new_key(const char *name, struct note_key *ret)
{
    struct ed25519_key *key = NULL;
    uint8_t public[ED25519_PUBLIC_LEN];
    assert_int_equal(ed25519_key_new(&key, NULL), 0);
    ed25519_key_public(key, public);
    assert_int_equal(note_key_make(name, public, ret), 0);
    return key;
}

static int set_up(void **state)
{
    (void)state;
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "w%u", i);
        struct ed25519_key *key = new_key(name, &keys[i]);
        assert_int_equal(cosign_make(bytes_str(TEXT), 1 + i, key, cosignatures[i]), 0);
        ed25519_key_free(key);
    }
    struct ed25519_key *key = new_key("log.example", &log_key);
    buf_init(&signed_note, CHECKPOINT_MAX);
    assert_int_equal(note_sign(bytes_str(TEXT), log_key.name, key, &signed_note, NULL), 0);
    ed25519_key_free(key);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buf_done(&signed_note);
    return 0;
}

/* A log, the witnesses w0…, and the rest. */
static int parse(unsigned witness_count, const char *rest, struct err *err)
{
    struct buf text;
    buf_init(&text, POLICY_FILE_MAX);
    buf_str(&text, "log ");
    note_key_text(&log_key, &text);
    buf_str(&text, "\n");
    for (unsigned i = 0; i < witness_count; i++)
        policy_file_witness(&keys[i], &text);
    buf_str(&text, rest);
    int rc = policy_file_parse(buf_view(&text), &policy, err);
    buf_done(&text);
    return rc;
}

static int judge(uint64_t signers, unsigned *ret_count)
{
    struct buf note;
    buf_init(&note, CHECKPOINT_ANY_MAX);
    buf_put(&note, buf_view(&signed_note));
    for (unsigned i = 0; i < COSIGN_KEYS_MAX; i++)
        if ((signers >> i & 1) != 0)
            cosign_line(&keys[i], cosignatures[i], &note);
    int rc = quorum_verify(&policy.quorum, buf_view(&note), ret_count, NULL);
    buf_done(&note);
    return rc;
}

static void every_subset_of_nested_groups(void **state)
{
    (void)state;
    assert_int_equal(parse(7, "group x 2 w0 w1 w2\ngroup y any w3 w4\ngroup top 2 x y w5\nquorum top\n", NULL), 0);
    assert_int_equal(quorum_least(&policy.quorum), 2);
    for (unsigned set = 0; set < 128; set++) {
        unsigned count = 0;
        int met = (__builtin_popcount(set & 7) >= 2) + ((set & 24) != 0) + ((set & 32) != 0);
        assert_int_equal(judge(set, &count), met >= 2 ? 0 : ERR_QUORUM);
        assert_int_equal(count, __builtin_popcount(set));
    }
}

static void limits_and_refusals(void **state)
{
    (void)state;
    static const char *const rows[][2] = {{"group a 1 w0\ngroup b 1 w0\n", "line 5: word 4"},
                                          {"group a 1 a\n", "line 4: word 4"},
                                          {"group a 1 none\n", "line 4: word 4"},
                                          {"group a 1 w0\ngroup a 1 w1\n", "line 5: a group with"},
                                          {"quorum a\ngroup a 1 w0\n", "line 4: the quorum"},
                                          {"group a 1 w0\ngroup b 2 a\n", "between 1 and 1"}};
    struct err err = {0};
    struct buf chain;
    unsigned count = 0;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        if (parse(2, rows[i][0], &err) != ERR_FORMAT || strstr(err.text, rows[i][1]) == NULL)
            fail_msg("row %zu: %s", i, err.text);
    assert_int_equal(parse(KEY_COUNT, "quorum none\n", NULL), ERR_FORMAT);
    buf_init(&chain, POLICY_FILE_MAX);
    buf_str(&chain, "group g0 1 w63\n");
    for (unsigned i = 1; i < QUORUM_GROUPS_MAX; i++)
        buf_printf(&chain, "group g%u all g%u\n", i, i - 1);
    buf_str(&chain, "quorum g31\n");
    assert_int_equal(parse(COSIGN_KEYS_MAX, buf_cstr(&chain), NULL), 0);
    assert_int_equal(judge(UINT64_MAX, &count), 0);
    assert_int_equal(judge(UINT64_MAX >> 1, &count), ERR_QUORUM);
    buf_str(&chain, "group more 1 w0\n");
    assert_int_equal(parse(COSIGN_KEYS_MAX, buf_cstr(&chain), NULL), ERR_FORMAT);
    buf_done(&chain);
}

static void long_checkpoints_are_for_outsiders(void **state)
{
    (void)state;
    static const uint8_t blob[ML_DSA_LINE_LEN];
    struct checkpoint c;
    struct buf note;
    buf_init(&note, NOTE_MAX);
    buf_put(&note, buf_view(&signed_note));
    assert_int_equal(checkpoint_open(buf_view(&note), &log_key, &c, NULL), ERR_FORMAT);
    for (unsigned i = 1; i < NOTE_SIGNATURES_MAX; i++)
        note_line("pq.example", BYTES_OF(blob), &note);
    assert_int_equal(checkpoint_open_any(buf_view(&note), &log_key, "log.example", &c, NULL), 0);
    assert_int_equal(checkpoint_open_any(buf_view(&note), &log_key, "another", &c, NULL), ERR_SIGNATURE);
    assert_int_equal(checkpoint_open_any(buf_view(&note), &keys[0], "log.example", &c, NULL), ERR_SIGNATURE);
    assert_int_equal(checkpoint_peek(bytes_str(TEXT "more\n\n\xe2\x80\x94 a AAAAAAAA\n"), &c, NULL), 0);
    assert_int_equal(checkpoint_peek(bytes_str(TEXT "\nmore\n\n\xe2\x80\x94 a AAAAAAAA\n"), &c, NULL), ERR_FORMAT);
    buf_done(&note);
}

static void extra_and_submissions(void **state)
{
    (void)state;
#define PROOF(extra) bytes_str("c2sp.org/tlog-proof@v1\n" extra "index 7\n" ROOT "\n\nnote")
    struct receipt r;
    struct submission s;
    struct bytes note;
    uint64_t size = 0;
    assert_int_equal(receipt_parse(PROOF("extra YWJjZA==\n"), &r, NULL), 0);
    assert_true(bytes_is(r.extra, "YWJjZA==") && r.index == 7 && r.count == 1 && bytes_is(r.checkpoint, "note"));
    assert_int_equal(receipt_note(PROOF("extra YWJjZA==\n"), &note, NULL), ERR_FORMAT); /* not between nodes */
    assert_int_equal(receipt_parse(PROOF("extra YQ==YQ==\n"), &r, NULL), ERR_FORMAT);
    assert_int_equal(receipt_parse(PROOF("extra YWJ\n"), &r, NULL), ERR_FORMAT);
    assert_int_equal(receipt_parse(PROOF("extra YQ==\nextra YQ==\n"), &r, NULL), ERR_FORMAT);
    assert_int_equal(submission_parse(bytes_str("old 12\n" ROOT "\n\nnote"), &s, NULL), 0);
    assert_true(s.old_size == 12 && s.count == 1 && bytes_is(s.note, "note"));
    assert_int_equal(submission_parse(bytes_str("old 12\n" ROOT "\n"), &s, NULL), ERR_FORMAT);
    assert_int_equal(submission_parse(bytes_str("old -1\n\n"), &s, NULL), ERR_FORMAT);
    assert_int_equal(submission_size(bytes_str("12\n13\n"), &size), ERR_FORMAT);
}

/* ---- exports */

struct story {
    unsigned sizes[CHECKPOINT_SET_KINDS]; /* at the first reading; 0: none */
    unsigned growth, read_count;          /* of the first two, with each reading */
};

static int read_story(void *arg, struct checkpoint_set *ret, struct err *err)
{
    struct story *s = arg;
    (void)err;
    for (unsigned kind = 0; kind < CHECKPOINT_SET_KINDS; kind++) {
        if (s->sizes[kind] == 0)
            continue;
        buf_printf(&ret->note[kind], "log\n%u\n" ROOT "\n\n",
                   s->sizes[kind] + (kind != CHECKPOINT_SET_WITNESSED ? s->growth * s->read_count : 0));
        note_line("log", bytes_str("a signature"), &ret->note[kind]);
    }
    s->read_count++;
    return 0;
}

static void where_an_export_ends(void **state)
{
    (void)state;
    static const struct {
        struct story story;
        enum checkpoint_set_kind asked, taken;
        unsigned size; /* 0: an error */
    } rows[] = {{{{9, 9, 9}, 0, 0}, CHECKPOINT_SET_BEST, CHECKPOINT_SET_WITNESSED, 9},
                {{{9, 9, 4}, 0, 0}, CHECKPOINT_SET_BEST, CHECKPOINT_SET_CONFIRMED, 9},
                {{{9, 6, 4}, 1, 0}, CHECKPOINT_SET_BEST, CHECKPOINT_SET_CONFIRMED, 9}, /* a busy log: never all of it */
                {{{9, 6, 6}, 0, 0}, CHECKPOINT_SET_BEST, CHECKPOINT_SET_SIGNED, 9},
                {{{9, 0, 0}, 0, 0}, CHECKPOINT_SET_BEST, CHECKPOINT_SET_SIGNED, 9},
                {{{9, 6, 4}, 0, 0}, CHECKPOINT_SET_CONFIRMED, CHECKPOINT_SET_CONFIRMED, 6},
                {{{9, 9, 4}, 0, 0}, CHECKPOINT_SET_WITNESSED, CHECKPOINT_SET_WITNESSED, 4},
                {{{9, 9, 0}, 0, 0}, CHECKPOINT_SET_WITNESSED, CHECKPOINT_SET_WITNESSED, 0}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct story story = rows[i].story;
        const struct checkpoint_source source = {read_story, &story, story.growth > 0};
        struct checkpoint_set n;
        struct bytes note = BYTES_NONE;
        struct checkpoint c = {.size = 0};
        checkpoint_set_init(&n);
        assert_int_equal(checkpoint_set_choose(&source, rows[i].asked, &n, &note, &c, NULL),
                         rows[i].size > 0 ? 0 : ERR_UNAVAILABLE);
        assert_int_equal(c.size, rows[i].size);
        assert_ptr_equal(note.p, n.note[rows[i].taken].p);
        checkpoint_set_done(&n);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_subset_of_nested_groups),
                                       cmocka_unit_test(limits_and_refusals),
                                       cmocka_unit_test(long_checkpoints_are_for_outsiders),
                                       cmocka_unit_test(extra_and_submissions), cmocka_unit_test(where_an_export_ends)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
