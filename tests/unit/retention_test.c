/* retention_test: what leaves a log, and when: old enough, confirmed, said by its author; then all copies agree. */
#include "node/ledger/mirror_record.h"
#include "node/ledger/retention.h"
#include "tests/lib/ledger_shorthand.h"
#include "tests/lib/log_world.h"
#include "tests/lib/scratch.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define MAP (64u << 20)
#define DAY RETENTION_DAY_MS
#define KEEP (30 * DAY)
#define LATER (60 * DAY)

static struct world w;
static struct store *mirror;
static char mirror_folder[64];
static const struct bytes n1 = {(const uint8_t *)"n1", 2}, own = {NULL, 0};
static struct retention_said said, mirror_said;
static struct err err;

/* ---- the pure part */

struct times {
    uint64_t first, step; /* ms of entry 0, and from one to the next */
    uint64_t asked_from, asked_to;
};

static int time_of(void *arg, uint64_t index, uint64_t *ret_ms)
{
    struct times *t = arg;
    assert_true(index >= t->asked_from && index < t->asked_to);
    *ret_ms = t->first + index * t->step;
    return 0;
}

static void test_minimum(void **state)
{
    (void)state;
    static const struct {
        uint64_t minimum, confirmed, keep, now, step, expect;
    } rows[] = {
        {0, 0, 10, 1000000, 0, 0},             /* nothing is confirmed */
        {0, 256, 10, 1000000, 0, 0},           /* the last one stays */
        {0, 257, 10, 1000000, 0, 256},         /* all old */
        {0, 2000, 10, 1000000, 0, 1792},       /* whole tiles */
        {512, 2000, 10, 1000000, 0, 1792},     /* further than before */
        {0, 2000, 10, 110, 0, 0},              /* just as old as is kept */
        {0, 2000, 10, 111, 0, 1792},           /* older */
        {0, 2000, 10, 50, 0, 0},               /* from the future */
        {0, 2000, 10, 100 + 10 + 511, 1, 256}, /* entry 511 is as old as is kept */
        {0, 2000, 10, 100 + 10 + 512, 1, 512},
        {512, 2000, 10, 100 + 10 + 300, 1, 512}, /* never back */
        {0, 600, 10, 1000000, 1, 512},           /* no further than confirmed */
        {1024, 600, 10, 1000000, 1, 1024},       /* an older confirmed one */
        {0, UINT64_C(1) << 40, 0, 100 + (UINT64_C(1) << 39), 1, UINT64_C(1) << 39},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct times t = {100, rows[i].step, rows[i].minimum, rows[i].confirmed};
        uint64_t is = 1;
        assert_int_equal(
            retention_minimum(rows[i].minimum, rows[i].confirmed, rows[i].keep, rows[i].now, time_of, &t, &is), 0);
        if (is != rows[i].expect)
            fail_msg("row %zu: %llu", i, (unsigned long long)is);
    }
}

/* ---- a log on a disk, and one mirror of it */

static int setup(void **state)
{
    (void)state;
    alarm(WORLD_PATIENCE_S);
    said = mirror_said = (struct retention_said){0};
    world_folder(&w);
    w.now_ms = DAY;
    assert_int_equal(world_open(&w, MAP), 0);
    scratch_pattern("kept", mirror_folder, sizeof(mirror_folder));
    assert_non_null(mkdtemp(mirror_folder));
    return store_open(mirror_folder, MAP, false, &mirror, &err);
}

static void close_mirror(void)
{
    char path[96];
    store_close(mirror);
    (void)snprintf(path, sizeof(path), "%s/data.mdb", mirror_folder);
    (void)unlink(path);
    (void)snprintf(path, sizeof(path), "%s/lock.mdb", mirror_folder);
    (void)unlink(path);
    (void)rmdir(mirror_folder);
}

static int teardown(void **state)
{
    (void)state;
    close_mirror();
    world_close(&w);
    world_remove(&w);
    return 0;
}

static void append_many(size_t count)
{
    world_append(&w, 0, count, 1000);
    world_tick(&w, 0);
}

static void head_of_own(struct tree_head *ret)
{
    node_log_head(w.log, &ret->size, ret->root);
}

static void append_prune(const struct tree_head *head, uint64_t minimum, bool false_root)
{
    struct tree_head h = *head;
    h.root[3] ^= false_root;
    const struct msg_entry e = {.type = ENTRY_PRUNE, .root = BYTES_OF(h.root), .size = h.size, .minimum = minimum};
    struct visit_entry v;
    size_t done = 0;
    world_entry(&w, &v, 0, &done);
    v.append.entry = e;
    assert_int_equal(node_log_append(w.log, &v.append), 0);
    world_until_count(&w, &done, 1);
    assert_int_equal(v.err.code, 0);
    world_entry_done(&v);
    world_tick(&w, 0);
}

/* The newest checkpoint, once it is stored: with the next tick. */
static bool read_newest(uint64_t size, struct buf *ret_note)
{
    struct store_txn *t = NULL;
    struct bytes key, note;
    bool is_it = false;
    assert_int_equal(store_begin(w.store, false, &t, &err), 0);
    if (store_last(t, STORE_CHECKPOINTS, &key, &note) == 0)
        is_it = ((uint64_t)key.p[6] << 8 | key.p[7]) == size;
    if (is_it)
        buf_put(ret_note, note);
    store_abort(t);
    return is_it;
}

static void until_stored(struct buf *ret_note)
{
    struct tree_head head;
    node_log_head(w.log, &head.size, head.root);
    buf_init(ret_note, CHECKPOINT_MAX);
    while (!read_newest(head.size, ret_note)) {
        world_tick(&w, 0);
        uv_run(&w.loop, UV_RUN_NOWAIT);
    }
}

/* A mirror takes a confirmed note only with a quorum's cosignatures, which this world lacks. */
static int confirm_copy(struct store *s, struct bytes author, struct bytes note)
{
    struct store_txn *t = NULL;
    struct mirror_record r;
    TRY(store_begin(s, true, &t, &err));
    assert_int_equal(record_get(t, author, &r, &err), 0);
    assert_int_equal(noted_make(note, &r.confirmed, &err), 0);
    assert_int_equal(record_put(t, author, &r, &err), 0);
    record_done(&r);
    return store_commit(t, &err);
}

/* It counts as confirmed, here or at the mirror. */
static void confirm(struct store *s, struct bytes author)
{
    struct buf note;
    until_stored(&note);
    int rc = author.len == 0 ? mirror_put_own_confirmed(s, buf_view(&note), note.len, &err)
                             : confirm_copy(s, author, buf_view(&note));
    if (rc != 0)
        fail_msg("%s", err.text);
    buf_done(&note);
}

/* The mirror gets what it does not hold; what the author pruned, by a snapshot. */
static void copy_over(struct store *to)
{
    enum gossip_result result = GOSSIP_STORED;
    struct mirror_state held = {.minimum = 0};
    struct store_txn *t = NULL;
    bool cosign;
    struct buf note;
    until_stored(&note);
    buf_done(&note);
    assert_int_equal(store_begin(to, false, &t, &err), 0);
    (void)!mirror_state(t, n1, &held, &err);
    store_abort(t);
    struct tree_head head;
    head_of_own(&head);
    while (held.held.size < head.size) {
        struct segment_out o;
        if (segment_read(w.store, own, held.held.size, 0, &o, &err) != 0)
            fail_msg("%s", err.text);
        const struct msg_segment *m = &o.message.segment;
        const struct mirror_segment in = {.author = n1,
                                          .note = m->note,
                                          .from = m->from,
                                          .entries = m->entries.at,
                                          .count = m->entries.count,
                                          .proof = m->proof.at,
                                          .proof_count = m->proof.count,
                                          .range = m->range.at,
                                          .range_count = m->range.count};
        assert_int_equal(mirror_store(to, &in, &w.key, NULL, false, NULL, &result, &held, &cosign, &err), 0);
        segment_done(&o);
        if (result != GOSSIP_STORED)
            fail_msg("result %d at %llu", result, (unsigned long long)held.held.size);
    }
}

static uint64_t stepped(struct store *s, struct bytes author, uint64_t keep, uint64_t now, struct retention_said *io,
                        enum retention_step expect)
{
    struct retention_next next;
    if (retention_next(s, author, keep, now, io, &next, &err) != 0)
        fail_msg("%s", err.text);
    if (next.step != expect)
        fail_msg("step %d, minimum %llu", next.step, (unsigned long long)next.minimum);
    return next.minimum;
}

#define OWN(now, step) stepped(w.store, own, KEEP, now, &said, step)
#define MIRROR(now, step) stepped(mirror, n1, KEEP, now, &mirror_said, step)

static void test_own(void **state)
{
    (void)state;
    struct tree_head head;
    append_many(600); /* day 1 */
    w.now_ms = 11 * DAY;
    append_many(600);
    OWN(LATER, RETENTION_NOTHING); /* nothing is confirmed */
    confirm(w.store, own);
    head_of_own(&head);
    assert_int_equal(head.size, 1200);
    OWN(DAY + KEEP, RETENTION_NOTHING);
    stepped(w.store, own, 0, LATER, &said, RETENTION_NOTHING); /* no policy */
    assert_int_equal(OWN(DAY + KEEP + 1, RETENTION_SAY), 512);
    assert_int_equal(OWN(11 * DAY + KEEP + 1, RETENTION_SAY), 1024);
    w.now_ms = DAY + KEEP + 1;
    append_prune(&head, 512, false);
    OWN(DAY + KEEP + 1, RETENTION_WAIT); /* said, and not confirmed: nothing leaves, nothing is said twice */
    confirm(w.store, own);
    assert_int_equal(stepped(w.store, own, KEEP + DAY, w.now_ms, &said, RETENTION_NOTHING), 0); /* a longer retention */
    assert_int_equal(OWN(w.now_ms, RETENTION_REMOVE), 512);
    struct retention_said again = {0}; /* after a restart */
    assert_int_equal(stepped(w.store, own, KEEP, w.now_ms, &again, RETENTION_REMOVE), 512);
    assert_int_equal(mirror_prune(w.store, own, 512, &err), 0);
    OWN(w.now_ms, RETENTION_NOTHING);
    again = (struct retention_said){0};
    stepped(w.store, own, KEEP, w.now_ms, &again, RETENTION_NOTHING);
    world_close(&w);
    assert_int_equal(world_open(&w, MAP), 0);
    append_many(10);
    confirm(w.store, own);
    assert_int_equal(OWN(LATER, RETENTION_SAY), 1024);
}

static void test_mirror(void **state)
{
    (void)state;
    struct tree_head head;
    append_many(1000);
    w.now_ms = LATER;
    confirm(w.store, own);
    head_of_own(&head);
    copy_over(mirror);
    confirm(mirror, n1);
    MIRROR(LATER, RETENTION_NOTHING); /* its author has not said so */
    append_prune(&head, 768, true);
    append_prune(&head, 100, false);
    copy_over(mirror);
    confirm(mirror, n1);
    MIRROR(LATER, RETENTION_NOTHING); /* of another tree; no whole tiles */
    append_prune(&head, 512, false);
    copy_over(mirror);
    MIRROR(LATER, RETENTION_WAIT); /* not confirmed */
    confirm(mirror, n1);
    MIRROR(2 * DAY, RETENTION_NOTHING);                                     /* by its own clock nothing is old */
    stepped(mirror, n1, 365 * DAY, LATER, &mirror_said, RETENTION_NOTHING); /* nor by its own roster */
    assert_int_equal(MIRROR(LATER, RETENTION_REMOVE), 512);                 /* though more is old */
    assert_int_equal(mirror_prune(mirror, n1, 512, &err), 0);
    MIRROR(LATER, RETENTION_NOTHING);
}

/* It fetched the log from other mirrors. "Nothing" would have it look again in an hour. */
static void test_mirror_that_heard_of_no_confirmation(void **state)
{
    (void)state;
    struct tree_head head;
    append_many(300);
    w.now_ms = LATER;
    head_of_own(&head);
    append_prune(&head, 256, false);
    copy_over(mirror);
    MIRROR(LATER, RETENTION_WAIT);
    confirm(mirror, n1);
    assert_int_equal(MIRROR(LATER, RETENTION_REMOVE), 256);
}

static void prove_all(struct store *s, struct bytes author, uint64_t minimum, uint64_t size,
                      const uint8_t root[HASH_LEN])
{
    struct proof_out o;
    assert_int_equal(mirror_prove(s, author, minimum - 1, size, &o, &err), ERR_NOT_FOUND);
    for (uint64_t i = minimum; i < size; i++) {
        if (mirror_prove(s, author, i, size, &o, &err) != 0)
            fail_msg("%s", err.text);
        assert_int_equal(merkle_verify_inclusion(o.leaf, i, size, (const uint8_t(*)[HASH_LEN])o.path, o.count, root),
                         0);
        proof_done(&o);
    }
}

/* Author, mirror and one that joins afterwards: the same root, and proofs for all that is kept. */
static void test_all_agree(void **state)
{
    (void)state;
    struct tree_head head;
    struct mirror_state held, late;
    append_many(1000);
    w.now_ms = LATER;
    confirm(w.store, own);
    head_of_own(&head);
    append_prune(&head, OWN(LATER, RETENTION_SAY), false);
    confirm(w.store, own);
    copy_over(mirror);
    confirm(mirror, n1);
    assert_int_equal(MIRROR(LATER, RETENTION_REMOVE), 768);
    assert_int_equal(mirror_prune(w.store, own, 768, &err), 0);
    assert_int_equal(mirror_prune(mirror, n1, 768, &err), 0);
    append_many(100);
    copy_over(mirror);
    assert_int_equal(mirror_load(mirror, n1, &w.key, &held, &err), 0);
    head_of_own(&head);
    assert_int_equal(held.held.size, 1101);
    assert_memory_equal(held.held.root, head.root, HASH_LEN);
    prove_all(w.store, own, 768, 1101, head.root);
    prove_all(mirror, n1, 768, 1101, head.root);
    close_mirror(); /* another one, that holds nothing */
    scratch_pattern("late", mirror_folder, sizeof(mirror_folder));
    assert_non_null(mkdtemp(mirror_folder));
    assert_int_equal(store_open(mirror_folder, MAP, false, &mirror, &err), 0);
    copy_over(mirror);
    assert_int_equal(mirror_load(mirror, n1, &w.key, &late, &err), 0);
    assert_int_equal(late.minimum, 768);
    assert_int_equal(late.held.size, 1101);
    assert_memory_equal(late.held.root, head.root, HASH_LEN);
    prove_all(mirror, n1, 768, 1101, head.root);
    mirror_said = (struct retention_said){0};
    MIRROR(LATER, RETENTION_NOTHING);
}

/* Two checkpoints of one size under this log's key. */
static void put_fork(struct store *s)
{
    struct buf note[2], text, fork;
    bool new = false;
    for (size_t i = 0; i < 2; i++) {
        struct checkpoint c = {.size = 7, .root = {(uint8_t)i}};
        memcpy(c.origin, w.key.name, sizeof(c.origin));
        buf_init(&text, CHECKPOINT_MAX);
        buf_init(&note[i], CHECKPOINT_MAX);
        checkpoint_text(&c, &text);
        assert_int_equal(note_sign(buf_view(&text), w.key.name, w.secret, &note[i], &err), 0);
        buf_done(&text);
    }
    const struct fork_side a = {.note = buf_view(&note[0])}, b = {.note = buf_view(&note[1])};
    buf_init(&fork, FORK_MAX);
    assert_int_equal(fork_make(n1, &w.key, 0, &a, &b, &fork, &err), 0);
    assert_int_equal(forks_put(s, buf_view(&fork), &new, &err), 0);
    assert_true(new);
    buf_done(&fork);
    buf_done(&note[0]);
    buf_done(&note[1]);
}

/* Nothing of a log that has forked leaves, at its mirrors or at its author: it is evidence. */
static void test_forked(void **state)
{
    (void)state;
    struct tree_head head;
    append_many(600);
    w.now_ms = LATER;
    confirm(w.store, own);
    head_of_own(&head);
    append_prune(&head, 512, false);
    copy_over(mirror);
    confirm(mirror, n1);
    MIRROR(LATER, RETENTION_REMOVE);
    put_fork(mirror);
    MIRROR(LATER, RETENTION_NOTHING);
    confirm(w.store, own);
    assert_int_equal(OWN(LATER, RETENTION_REMOVE), 512);
    put_fork(w.store);
    OWN(LATER, RETENTION_NOTHING);
}

/* Each call looks at so many entries, and lets so many go. */
static void test_in_steps(void **state)
{
    (void)state;
    struct tree_head head;
    append_many(10000);
    w.now_ms = LATER;
    confirm(w.store, own);
    head_of_own(&head);
    OWN(LATER, RETENTION_AGAIN);
    assert_int_equal(said.next, RETENTION_SCAN);
    OWN(LATER, RETENTION_AGAIN);
    assert_int_equal(OWN(LATER, RETENTION_SAY), 9984);
    append_prune(&head, 9984, false);
    confirm(w.store, own);
    assert_int_equal(OWN(LATER, RETENTION_REMOVE), RETENTION_STEP);
    assert_int_equal(mirror_prune(w.store, own, RETENTION_STEP, &err), 0);
    assert_int_equal(OWN(LATER, RETENTION_REMOVE), 9984);
    assert_int_equal(mirror_prune(w.store, own, 9984, &err), 0);
    OWN(LATER, RETENTION_NOTHING);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_minimum),
                                       T(test_own),
                                       T(test_mirror),
                                       T(test_mirror_that_heard_of_no_confirmation),
                                       T(test_all_agree),
                                       T(test_forked),
                                       T(test_in_steps)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
