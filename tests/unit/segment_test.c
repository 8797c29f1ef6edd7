/* segment_test: what is given to others of a mirrored log: pieces from store to store, proofs, and both after pruning.
 */
#include "proto/frame.h"
#include "tests/lib/mirror_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
/* after the above */
#include <cmocka.h>

#define NEVER UINT64_MAX
#define MANY 100000u

static struct shelf_of_logs s, other;
static struct made_log a, b;

static int group_setup(void **state)
{
    static struct logs_of_tests with = {.made = {{&a, "n3", 3, MANY, NEVER}, {&b, "n30", 4, 600, NEVER}},
                                        .shelf = {&s, &other}};
    return logs_group_setup(&with, state);
}

/* of the processor */
static double seconds(void)
{
    struct timespec t;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Everything of l as segments of at most `step` entries, each under its own note. */
static void fill(struct shelf_of_logs *to, const struct made_log *l, uint64_t size, uint64_t step)
{
    for (uint64_t at = 0; at < size; at += step) {
        uint64_t end = at + step < size ? at + step : size;
        assert_int_equal(logs_store(to, l, at, end, end), GOSSIP_STORED);
    }
}

static enum gossip_result pass_on(const struct made_log *l, uint64_t from, uint64_t to, uint64_t *ret_end,
                                  size_t *ret_bytes)
{
    struct segment_out o;
    if (segment_read(s.store, bytes_str(l->name), from, to, &o, &s.err) != 0)
        fail_msg("%s", s.err.text);
    const struct msg_segment *m = &o.message.segment;
    assert_int_equal(m->from, from);
    assert_true(bytes_is(m->author, l->name));
    assert_true(m->entries.count <= SEGMENT_COUNT_MAX);
    const struct mirror_segment in = {.author = m->author,
                                      .note = m->note,
                                      .confirmed = m->confirmed,
                                      .from = m->from,
                                      .entries = m->entries.at,
                                      .count = m->entries.count,
                                      .proof = m->proof.at,
                                      .proof_count = m->proof.count};
    *ret_end = from + m->entries.count;
    *ret_bytes = 0;
    for (size_t i = 0; i < m->entries.count; i++)
        *ret_bytes += m->entries.at[i].entry.len;
    assert_true(*ret_bytes <= SEGMENT_BYTES_MAX);
    struct buf record; /* it fits into one message */
    struct err err;
    buf_init(&record, RECORD_PEER_MAX);
    assert_int_equal(record_pack(&o.message, &record, &err), 0);
    buf_done(&record);
    enum gossip_result r = logs_take(&other, &in, &l->key, NULL);
    segment_done(&o);
    return r;
}

static void check_proof(const struct made_log *l, uint64_t index, uint64_t size)
{
    struct proof_out o;
    uint8_t root[HASH_LEN];
    int rc = mirror_prove(s.store, bytes_str(l->name), index, size, &o, &s.err);
    if (rc != 0)
        fail_msg("entry %llu, size %llu: %s", (unsigned long long)index, (unsigned long long)size, s.err.text);
    made_root(l, size, root);
    assert_memory_equal(o.leaf, l->node[0][index], HASH_LEN);
    assert_int_equal(merkle_verify_inclusion(o.leaf, index, size, (const uint8_t(*)[HASH_LEN])o.path, o.count, root),
                     0);
    proof_done(&o);
}

static void test_many_in_pieces(void **state)
{
    (void)state;
    uint64_t at = 0;
    size_t bytes = 0, pieces = 0;
    double begin = seconds();
    fill(&s, &a, MANY, 999);
    double stored = seconds();
    while (at < MANY) {
        uint64_t end = 0;
        assert_int_equal(pass_on(&a, at, 0, &end, &bytes), GOSSIP_STORED);
        assert_true(end > at);
        assert_true(end == MANY || bytes > SEGMENT_BYTES_MAX - 2048); /* full */
        at = end;
        pieces++;
        if (pieces % 20 == 0)
            logs_reopen(&other);
    }
    double passed = seconds();
    logs_hold(&s, &a, MANY);
    double loaded = seconds();
    logs_hold(&other, &a, MANY);
    double again = seconds();
    for (uint64_t i = 0; i < 1000; i++)
        check_proof(&a, i * (MANY / 1000), MANY - 1);
    print_message("1000 proofs in %.2f s of the processor\n", seconds() - again);
    print_message("%u entries: stored in %.2f s, passed on in %zu pieces in %.2f s, recomputed in %.2f s; %llu nodes\n",
                  MANY, stored - begin, pieces, passed - stored, loaded - passed,
                  (unsigned long long)logs_count(&s, STORE_MIRROR_NODES));
    assert_int_equal(logs_count(&s, STORE_MIRROR_NODES), 390 + 195 + 97 + 48 + 24 + 12 + 6 + 3 + 1);
}

static void test_reading(void **state)
{
    (void)state;
    struct segment_out o;
    struct bytes n3 = bytes_str("n3");
    assert_int_equal(segment_read(s.store, n3, 0, 0, &o, &s.err), ERR_NOT_FOUND);
    fill(&s, &a, 300, 100);
    const struct {
        uint64_t from, to;
        int rc;
        size_t count;
    } cases[] = {{0, 0, 0, 300},
                 {299, 0, 0, 1},
                 {300, 0, ERR_NOT_FOUND, 0},
                 {300, 300, 0, 0},
                 {10, 100, 0, 290},
                 {0, 301, ERR_NOT_FOUND, 0},
                 {301, 1, ERR_NOT_FOUND, 0},
                 {UINT64_MAX, 0, ERR_NOT_FOUND, 0}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        int rc = segment_read(s.store, n3, cases[i].from, cases[i].to, &o, &s.err);
        if (rc != cases[i].rc)
            fail_msg("case %zu: %d", i, rc);
        if (rc != 0)
            continue;
        assert_int_equal(o.message.segment.entries.count, cases[i].count);
        assert_int_equal(o.message.segment.proof.count, 0);
        segment_done(&o);
    }
    /* what is held beyond a note cannot be proven to anybody: it stays until the note is covered */
    assert_int_equal(logs_store(&s, &a, 300, 400, 500), GOSSIP_STORED);
    assert_int_equal(segment_read(s.store, n3, 0, 0, &o, &s.err), 0);
    assert_int_equal(o.message.segment.entries.count, 300);
    segment_done(&o);
    assert_int_equal(segment_read(s.store, n3, 300, 400, &o, &s.err), ERR_NOT_FOUND);
    assert_int_equal(segment_read(s.store, bytes_str("n4"), 0, 0, &o, &s.err), ERR_NOT_FOUND);
}

static void test_proofs(void **state)
{
    (void)state;
    struct proof_out o;
    const uint64_t sizes[] = {1, 2, 255, 256, 257, 511, 512, 513, 700, 1024, 1300};
    fill(&s, &a, 1300, 130);
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++)
        for (uint64_t index = 0; index < sizes[i]; index += sizes[i] < 300 ? 1 : 37)
            check_proof(&a, index, sizes[i]);
    assert_int_equal(mirror_prove(s.store, bytes_str("n3"), 5, 1300, &o, &s.err), 0);
    assert_true(o.note.len > 0); /* the newest note is of this size */
    proof_done(&o);
    assert_int_equal(mirror_prove(s.store, bytes_str("n3"), 5, 1299, &o, &s.err), 0);
    assert_int_equal(o.note.len, 0);
    proof_done(&o);
    assert_int_equal(mirror_prove(s.store, bytes_str("n3"), 7, 7, &o, &s.err), ERR_PROOF);
    assert_int_equal(mirror_prove(s.store, bytes_str("n3"), 0, 1301, &o, &s.err), ERR_NOT_FOUND);
    assert_int_equal(mirror_prove(s.store, bytes_str("n4"), 0, 1, &o, &s.err), ERR_NOT_FOUND);
}

/* What is altered here is not proven to anybody. */
static void test_altered_is_not_proven(void **state)
{
    (void)state;
    struct proof_out o;
    uint8_t key[] = {2, 'n', '3', 0, 0, 0, 0, 0, 0, 0, 17};
    fill(&s, &a, 600, 200);
    logs_edit(&s, STORE_MIRROR_ENTRIES, BYTES_OF(key), false, -1);
    assert_int_equal(mirror_prove(s.store, bytes_str("n3"), 18, 600, &o, &s.err), ERR_INTEGRITY);
    assert_int_equal(mirror_prove(s.store, bytes_str("n3"), 300, 600, &o, &s.err), 0); /* not below it */
    proof_done(&o);
}

/* Whoever accuses with a damaged copy says so, and accuses nobody. */
static void test_damaged_copy_accuses_nobody(void **state)
{
    (void)state;
    struct made_segment m;
    struct mirror_state held;
    enum gossip_result result;
    bool cosign;
    uint8_t key[] = {2, 'n', '3', 0, 0, 0, 0, 0, 0, 1, 40}; /* entry 296: in no full subtree */
    fill(&s, &a, 300, 300);
    logs_edit(&s, STORE_MIRROR_ENTRIES, BYTES_OF(key), false, -1);
    made_segment(&a, 290, 310, 310, &m);
    assert_int_equal(mirror_store(s.store, &m.segment, &a.key, NULL, true, NULL, &result, &held, &cosign, &s.err),
                     ERR_INTEGRITY);
    assert_non_null(strstr(s.err.text, "n3: the 300 stored entries are not those"));
    made_segment_done(&m);
}

/* ---- pruning */

static void expect_pruned(uint64_t minimum, uint64_t size)
{
    struct segment_out o;
    struct proof_out p;
    struct bytes n3 = bytes_str("n3");
    if (minimum > 0) {
        assert_int_equal(segment_read(s.store, n3, minimum - 1, 0, &o, &s.err), ERR_NOT_FOUND);
        assert_non_null(strstr(s.err.text, "pruned"));
        assert_int_equal(mirror_prove(s.store, n3, minimum - 1, size, &p, &s.err), ERR_NOT_FOUND);
        assert_non_null(strstr(s.err.text, "pruned"));
    }
    for (uint64_t index = minimum; index < size; index += index < minimum + 300 ? 1 : 53)
        check_proof(&a, index, size);
    for (uint64_t older = minimum + 1; older < size; older += 101)
        check_proof(&a, minimum, older);
    assert_int_equal(segment_read(s.store, n3, minimum, 0, &o, &s.err), 0);
    assert_true(bytes_equal(o.message.segment.entries.at[0].entry, buf_view(&a.entry[minimum])));
    segment_done(&o);
}

static void test_prune(void **state)
{
    (void)state;
    struct bytes n3 = bytes_str("n3");
    const struct {
        uint64_t minimum, in_force;
        int rc;
    } steps[] = {
        {0, 0, 0},      {100, 0, ERR_USAGE},         {256, 256, 0},   {256, 256, 0},   {1280, 1280, 0},
        {512, 1280, 0}, {5120, 1280, ERR_NOT_FOUND}, {2560, 2560, 0}, {2816, 2816, 0},
    };
    fill(&s, &a, 3000, 1000);
    fill(&s, &b, 600, 300); /* beside it */
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        int rc = mirror_prune(s.store, n3, steps[i].minimum, &s.err);
        if (rc != steps[i].rc)
            fail_msg("step %zu: %d: %s", i, rc, s.err.text);
        expect_pruned(steps[i].in_force, 3000);
        logs_reopen(&s);
        logs_hold(&s, &a, 3000);
        assert_int_equal(logs_count(&s, STORE_MIRROR_ENTRIES), 3000 - steps[i].in_force + 600);
    }
    /* 11 nodes of level 8 and 9 above them there were; 0 to 2815 = 2048 + 512 + 256: one of each, their parents, b's */
    assert_int_equal(logs_count(&s, STORE_MIRROR_NODES), 3 + 3);
    logs_hold(&s, &b, 600);
    assert_int_equal(logs_store(&s, &a, 0, 400, 400), GOSSIP_KNOWN);
    assert_int_equal(logs_store(&s, &a, 0, 900, 3200), GOSSIP_KNOWN);
    assert_int_equal(logs_store(&s, &a, 2000, 3100, 3100), GOSSIP_STORED);
    assert_int_equal(logs_cosign(&s, &a, 3100, 4000, 4000, NULL), GOSSIP_STORED);
    assert_true(s.cosign);
    logs_hold(&s, &a, 4000);
    expect_pruned(2816, 4000);
    assert_int_equal(mirror_prune(s.store, n3, 3840, &s.err), 0);
    expect_pruned(3840, 4000);
    logs_hold(&s, &a, 4000);
}

static void test_prune_nothing(void **state)
{
    (void)state;
    assert_int_equal(mirror_prune(s.store, bytes_str("n3"), 256, &s.err), ERR_NOT_FOUND);
    fill(&s, &a, 256, 256);
    assert_int_equal(mirror_prune(s.store, bytes_str("n3"), 256, &s.err), ERR_NOT_FOUND); /* one entry stays */
    logs_hold(&s, &a, 256);
    assert_int_equal(logs_store(&s, &a, 256, 300, 600), GOSSIP_STORED);
    assert_int_equal(mirror_prune(s.store, bytes_str("n3"), 256, &s.err), ERR_NOT_FOUND); /* the note is not covered */
}

/* What an interrupted removal left is removed by the next one, and counts as gone before. */
static void test_prune_interrupted(void **state)
{
    (void)state;
    fill(&s, &a, 1000, 500);
    assert_int_equal(mirror_prune(s.store, bytes_str("n3"), 512, &s.err), 0);
    struct store_txn *t = NULL;
    assert_int_equal(store_begin(s.store, true, &t, &s.err), 0);
    for (uint8_t i = 200; i < 210; i++) {
        uint8_t key[] = {2, 'n', '3', 0, 0, 0, 0, 0, 0, 0, i};
        assert_int_equal(store_put(t, STORE_MIRROR_ENTRIES, BYTES_OF(key), buf_view(&a.entry[i]), true, &s.err), 0);
    }
    assert_int_equal(store_commit(t, &s.err), 0);
    expect_pruned(512, 1000);
    logs_hold(&s, &a, 1000);
    assert_int_equal(mirror_prune(s.store, bytes_str("n3"), 256, &s.err), 0);
    assert_int_equal(logs_count(&s, STORE_MIRROR_ENTRIES), 488);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, logs_setup, logs_teardown)
    const struct CMUnitTest tests[] = {
        T(test_many_in_pieces),
        T(test_reading),
        T(test_proofs),
        T(test_altered_is_not_proven),
        T(test_damaged_copy_accuses_nobody),
        T(test_prune),
        T(test_prune_nothing),
        T(test_prune_interrupted),
    };
    return cmocka_run_group_tests(tests, group_setup, logs_group_teardown);
}
