/* log_mirrored_test: the own log among mirrors: heads told, closed until asked, restored, halted, confirmed, pruned. */
#include "node/ledger/lost.h"
#include "node/ledger/mirror.h"
#include "tests/lib/log_world.h"
#include "tests/lib/made_log.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define MAP (64u << 20)

static struct world w;
static struct heads {
    uint64_t size[64];
    size_t count;
    bool ready_before_first;
} heads;
static struct {
    bool done;
    struct err err;
} restored;

static void on_head(void *arg, uint64_t size, const uint8_t root[HASH_LEN])
{
    struct heads *h = arg;
    struct store_txn *t = NULL;
    struct bytes note;
    struct checkpoint c;
    struct err err;
    uint8_t key[8] = {0, 0, 0, 0, (uint8_t)(size >> 24), (uint8_t)(size >> 16), (uint8_t)(size >> 8), (uint8_t)size};
    h->ready_before_first = h->count == 0 ? w.is_ready : h->ready_before_first;
    h->size[h->count++ % 64] = size;
    /* it can be read by who reads the store */
    assert_int_equal(store_begin(w.store, false, &t, &err), 0);
    assert_int_equal(store_get(t, STORE_CHECKPOINTS, BYTES_OF(key), &note), 0);
    assert_int_equal(checkpoint_open(note, &w.key, &c, &err), 0);
    assert_int_equal(c.size, size);
    assert_memory_equal(c.root, root, HASH_LEN);
    store_abort(t);
}

static int setup(void **state)
{
    (void)state;
    alarm(WORLD_PATIENCE_S);
    world_syncs_to_fail = world_fail_at = 0;
    world_alters = BYTES_NONE;
    heads = (struct heads){.count = 0};
    world_folder(&w);
    w.on_head = on_head;
    w.head_arg = &heads;
    return world_open(&w, MAP);
}

static int teardown(void **state)
{
    (void)state;
    w.mode = TOKEN_SIGNS;
    world_close(&w);
    world_remove(&w);
    return 0;
}

static void append_ok(uint64_t first, uint64_t count)
{
    world_append(&w, first, count, 1000);
}

static uint64_t last_head(void)
{
    return heads.count > 0 ? heads.size[(heads.count - 1) % 64] : 0;
}

static void until_head(uint64_t size)
{
    while (last_head() < size)
        uv_run(&w.loop, UV_RUN_ONCE);
}

static void reopen(bool closed)
{
    world_close(&w);
    w.closed = closed;
    heads = (struct heads){.count = 0};
    if (world_open(&w, MAP) != 0)
        fail_msg("%s", w.ready_err.text);
}

static void on_read(void *arg, const struct message *m, const struct err *err)
{
    restored.done = true;
    restored.err = err != NULL ? *err : (struct err){.code = 0};
    *(uint64_t *)arg = m != NULL ? m->entries.entries.count : 0;
}

static uint64_t read_from(uint64_t from)
{
    uint64_t count = 0;
    restored.done = false;
    assert_int_equal(node_log_read(w.log, from, 100, on_read, &count), 0);
    world_until(&w, &restored.done);
    return count;
}

static uint64_t rows(enum store_table table)
{
    struct store_txn *t = NULL;
    struct err err;
    uint64_t count = 0;
    assert_int_equal(store_begin(w.store, false, &t, &err), 0);
    assert_int_equal(store_count(t, table, &count), 0);
    store_abort(t);
    return count;
}

/* ---- heads */

static void test_heads_are_told(void **state)
{
    (void)state;
    assert_int_equal(heads.count, 0);
    append_ok(0, 1);
    until_head(1); /* by itself: no tick, no next entry */
    append_ok(1, 9);
    until_head(10);
    for (size_t i = 1; i < heads.count; i++)
        assert_true(heads.size[i] > heads.size[i - 1]);
    reopen(false);
    assert_int_equal(heads.count, 1);
    assert_int_equal(last_head(), 10);
    assert_false(heads.ready_before_first);
}

static void test_head_waits_for_the_disk(void **state)
{
    (void)state;
    struct visit_entry v;
    size_t done = 0;
    append_ok(0, 1);
    until_head(1);
    w.mode = TOKEN_HANGS;
    world_entry(&w, &v, 1, &done);
    assert_int_equal(node_log_append(w.log, &v.append), 0);
    while (!w.question.waiting)
        world_run_some(&w, 1);
    world_syncs_to_fail = 3; /* the checkpoint's: the entry is written */
    w.mode = TOKEN_SIGNS;
    world_tick(&w, 0);
    world_until_count(&w, &done, 1);
    while (world_syncs_to_fail > 2)
        world_run_some(&w, 1);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(read_from(0), 2); /* the store thread works in order: what was to come has come */
    assert_int_equal(last_head(), 1);
    assert_int_equal(world_syncs_to_fail, 2); /* not again at once */
    world_syncs_to_fail = 0;
    unsigned asked = w.asked;
    while (last_head() < 2) {
        world_tick(&w, LOG_RETRY_MS);
        world_run_some(&w, 20);
    }
    assert_int_equal(w.asked, asked);
    world_entry_done(&v);
}

/* ---- closed */

static void test_closed(void **state)
{
    (void)state;
    struct visit_entry v, r;
    size_t done = 0;
    append_ok(0, 5);
    /* one more that is not signed when the node stops */
    w.mode = TOKEN_AWAY;
    world_entry(&w, &v, 5, &done);
    assert_int_equal(node_log_append(w.log, &v.append), 0);
    while (done == 0) {
        world_tick(&w, LOG_RETRY_MS);
        world_run_some(&w, 20);
    }
    assert_int_equal(v.err.code, ERR_TOKEN);
    world_entry_done(&v);
    world_close(&w);
    w.mode = TOKEN_SIGNS;
    w.closed = true;
    heads = (struct heads){.count = 0};
    assert_int_equal(world_open(&w, MAP), 0);
    assert_int_equal(w.signed_at_ready, 1); /* closed, and still signed: it is a beginning of what was */
    assert_int_equal(world_head_size(&w), 6);
    until_head(6);
    world_entry(&w, &v, 6, &done);
    assert_int_equal(node_log_append(w.log, &v.append), ERR_BUSY);
    world_entry(&w, &r, 2, &done);
    done = 0;
    assert_int_equal(node_log_receipt(w.log, &r.append, 2), 0);
    world_until_count(&w, &done, 1);
    assert_int_equal(r.err.code, 0);
    world_entry_done(&r);
    node_log_open(w.log);
    assert_int_equal(node_log_append(w.log, &v.append), 0);
    world_until_count(&w, &done, 2);
    assert_int_equal(v.err.code, 0);
    assert_int_equal(v.index, 6);
    world_entry_done(&v);
}

/* ---- receipts under a note of others */

/* A checkpoint that this log's key signed, of some tree. */
static void signed_note(uint64_t size, uint8_t root, struct buf *ret)
{
    struct checkpoint c = {.size = size, .root = {root}};
    struct buf text;
    struct err err = {.code = 0};
    memcpy(c.origin, w.key.name, sizeof(c.origin));
    buf_init(&text, CHECKPOINT_MAX);
    buf_init(ret, CHECKPOINT_MAX);
    checkpoint_text(&c, &text);
    assert_int_equal(note_sign(buf_view(&text), w.key.name, w.secret, ret, &err), 0);
    buf_done(&text);
}

static void test_receipt_under(void **state)
{
    (void)state;
    struct buf confirmed, note, cosigned;
    struct err err = {.code = 0};
    buf_init(&note, CHECKPOINT_MAX);
    buf_init(&confirmed, CHECKPOINT_MAX);
    buf_init(&cosigned, CHECKPOINT_MAX);
    append_ok(0, 300);
    until_head(300);
    assert_int_equal(mirror_notes(w.store, BYTES_NONE, &note, &confirmed, &cosigned, &err), 0);
    append_ok(300, 200);
    struct made_log stranger; /* the right name, another key */
    made_log_new(&stranger, "n1", 50, 10, UINT64_MAX);
    struct buf strange, short_note, other_tree, beyond;
    signed_note(300, 1, &other_tree);
    signed_note(501, 1, &beyond);
    made_note(&stranger, 10, &strange);
    buf_init(&short_note, CHECKPOINT_MAX);
    buf_put(&short_note, BYTES(note.p, note.len - 10));
    const struct {
        uint64_t index;
        const struct buf *note;
        int code;
    } cases[] = {{0, &note, 0},
                 {299, &note, 0},
                 {300, &note, ERR_PROOF},
                 {499, &note, ERR_PROOF},
                 {500, &note, ERR_NOT_FOUND},
                 {3, &strange, ERR_SIGNATURE},
                 {3, &short_note, ERR_FORMAT},
                 {255, &note, 0},
                 {3, &other_tree, ERR_PROOF},
                 {3, &beyond, ERR_PROOF},
                 {3, &note, 0}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct visit_entry r;
        size_t done = 0;
        world_entry(&w, &r, 0, &done);
        assert_int_equal(node_log_receipt_under(w.log, &r.append, cases[i].index, buf_view(cases[i].note)), 0);
        world_until_count(&w, &done, 1);
        if (r.err.code != cases[i].code)
            fail_msg("case %zu: %d %s", i, r.err.code, r.err.text);
        if (r.err.code == ERR_PROOF && cases[i].note == &note) /* the log's own words, not the verifier's */
            assert_non_null(strstr(r.err.text, "is not in a tree of size 300"));
        if (cases[i].note == &other_tree)
            assert_non_null(strstr(r.err.text, "the checkpoint of size 300 is not of this tree"));
        if (r.err.code == 0) {
            assert_int_equal(r.checkpoint_size, 300);
            assert_int_equal(r.index, cases[i].index);
        }
        world_entry_done(&r);
    }
    struct visit_entry r;
    world_entry(&w, &r, 0, NULL);
    assert_int_equal(node_log_receipt_under(w.log, &r.append, 0, BYTES_NONE), ERR_FORMAT);
    world_entry_done(&r);
    made_log_done(&stranger);
    buf_done(&strange);
    buf_done(&short_note);
    buf_done(&other_tree);
    buf_done(&beyond);
    buf_done(&note);
    buf_done(&confirmed);
    buf_done(&cosigned);
}

/* ---- restoring: the log of before as others hold it */

struct kept {
    struct segment_out piece[8];
    size_t count;
};

static void keep(struct kept *k, uint64_t from)
{
    struct err err = {.code = 0};
    *k = (struct kept){.count = 0};
    for (uint64_t at = from, size = world_head_size(&w); at < size; k->count++) {
        assert_true(k->count < 8);
        if (segment_read(w.store, BYTES_NONE, at, 0, &k->piece[k->count], &err) != 0)
            fail_msg("%s", err.text);
        at += k->piece[k->count].message.segment.entries.count;
    }
}

static void keep_done(struct kept *k)
{
    for (size_t i = 0; i < k->count; i++)
        segment_done(&k->piece[i]);
}

static void on_restored(void *arg, const struct err *err)
{
    (void)arg;
    assert_false(restored.done);
    restored.done = true;
    restored.err = err != NULL ? *err : (struct err){.code = 0};
}

static int restore(const struct msg_segment *m)
{
    restored.done = false;
    assert_int_equal(node_log_restore(w.log, m, on_restored, NULL), 0);
    world_until(&w, &restored.done);
    return restored.err.code;
}

/* A folder as it was when it held `count` entries, while `kept` has what was written after. */
static void set_back(uint64_t count)
{
    world_close(&w);
    world_remove(&w);
    struct world fresh = {.closed = false};
    w = fresh;
    world_folder(&w);
    w.on_head = on_head;
    w.head_arg = &heads;
    heads = (struct heads){.count = 0};
    assert_int_equal(world_open(&w, MAP), 0);
    if (count > 0)
        append_ok(0, count);
    reopen(true);
}

static uint64_t lost_since(uint64_t from_ms)
{
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    uint64_t count = 0;
    assert_int_equal(store_begin(w.store, false, &t, &err), 0);
    assert_int_equal(lost_count(t, from_ms, UINT64_MAX, &count, &err), 0);
    store_abort(t);
    return count;
}

static void test_restore(void **state)
{
    (void)state;
    struct kept k;
    append_ok(0, 10);
    w.now_ms = 5000;
    append_ok(10, 5990);
    until_head(6000);
    keep(&k, 0);
    assert_true(k.count > 3); /* cut, with proofs */
    set_back(10);
    unsigned signed_ = w.signed_;
    for (size_t i = 0; i < k.count; i++) {
        if (restore(&k.piece[i].message.segment) != 0)
            fail_msg("%s", restored.err.text);
        world_run_some(&w, 20);
        assert_int_equal(w.signed_, signed_); /* nothing of it is signed again */
        if (i + 1 < k.count)
            assert_int_equal(last_head(), 10);
        if (i == 1) /* interrupted, and begun again: what has come ends beyond this piece */
            assert_int_equal(restore(&k.piece[0].message.segment), 0);
    }
    assert_int_equal(last_head(), 6000);
    assert_int_equal(world_head_size(&w), 6000);
    assert_int_equal(node_log_last_time(w.log), 5000);
    assert_int_equal(lost_since(0), 5990);                     /* every grant that came back, none that was here */
    assert_int_equal(restore(&k.piece[0].message.segment), 0); /* once more: nothing changes */
    assert_int_equal(restore(&k.piece[k.count - 1].message.segment), 0);
    node_log_open(w.log);
    append_ok(6000, 3);
    assert_int_equal(world_head_size(&w), 6003);
    reopen(false);
    assert_int_equal(world_head_size(&w), 6003);
    keep_done(&k);
}

static void test_restore_cut_and_opened(void **state)
{
    (void)state;
    struct kept k;
    append_ok(0, 3000);
    until_head(3000);
    keep(&k, 0);
    set_back(0);
    assert_int_equal(restore(&k.piece[0].message.segment), 0);
    uint64_t some = k.piece[0].message.segment.entries.count;
    assert_int_equal(world_head_size(&w), 0);
    reopen(true); /* a beginning of what was: signed at the start like anything that is not */
    assert_int_equal(world_head_size(&w), some);
    keep_done(&k);
}

static void test_restore_refused(void **state)
{
    (void)state;
    struct kept k;
    struct msg_segment m;
    append_ok(0, 30);
    until_head(30);
    keep(&k, 0);
    set_back(0);
    node_log_open(w.log);
    append_ok(1000, 12); /* what was never there before */
    reopen(true);
    assert_int_equal(restore(&k.piece[0].message.segment), ERR_INTEGRITY);
    assert_non_null(strstr(restored.err.text, "entry 0 differs"));
    m = k.piece[0].message.segment;
    m.from = 12;
    m.entries.at += 12;
    m.entries.count -= 12;
    assert_int_equal(restore(&m), ERR_INTEGRITY); /* they follow, but it is not the note's tree */
    assert_non_null(strstr(restored.err.text, "do not lead to the checkpoint of size 30"));
    m.from = 13;
    m.entries.at++;
    m.entries.count--;
    assert_int_equal(restore(&m), ERR_INTEGRITY); /* a gap */
    m = k.piece[0].message.segment;
    m.note.len -= 10;
    assert_int_not_equal(restore(&m), 0);
    assert_int_equal(world_head_size(&w), 12);
    assert_null(node_log_broken(w.log));
    node_log_open(w.log);
    assert_int_equal(node_log_restore(w.log, &k.piece[0].message.segment, on_restored, NULL), ERR_BUSY);
    append_ok(50, 1);
    assert_int_equal(world_head_size(&w), 13);
    keep_done(&k);
}

static void test_restore_fails_on_disk(void **state)
{
    (void)state;
    struct kept k;
    append_ok(0, 30);
    until_head(30);
    keep(&k, 0);
    set_back(10);
    world_syncs_to_fail = 1;
    assert_int_equal(restore(&k.piece[0].message.segment), ERR_STORAGE);
    assert_int_equal(world_head_size(&w), 10);
    assert_int_equal(restore(&k.piece[0].message.segment), 0);
    assert_int_equal(world_head_size(&w), 30);
    node_log_open(w.log);
    append_ok(30, 1);
    keep_done(&k);
}

static void test_restore_while_stopping(void **state)
{
    (void)state;
    struct kept k;
    append_ok(0, 30);
    until_head(30);
    keep(&k, 0);
    set_back(10);
    restored.done = false;
    assert_int_equal(node_log_restore(w.log, &k.piece[0].message.segment, on_restored, NULL), 0);
    assert_int_equal(node_log_restore(w.log, &k.piece[0].message.segment, on_restored, NULL), ERR_BUSY);
    reopen(false);
    assert_true(restored.done);
    keep_done(&k);
}

/* Written, and read back as something else: that is no refusal. */
static void test_restore_altered_on_disk(void **state)
{
    (void)state;
    struct kept k;
    struct visit_entry r;
    append_ok(0, 30);
    until_head(30);
    keep(&k, 0);
    set_back(10);
    world_alters = k.piece[0].message.segment.entries.at[20].entry;
    assert_int_equal(restore(&k.piece[0].message.segment), ERR_INTEGRITY);
    world_alters = BYTES_NONE;
    assert_int_equal(rows(STORE_ENTRIES), 30);
    assert_non_null(node_log_broken(w.log));
    assert_int_equal(node_log_broken(w.log)->code, ERR_INTEGRITY);
    assert_int_equal(last_head(), 10);
    world_entry(&w, &r, 0, NULL);
    assert_int_equal(node_log_receipt(w.log, &r.append, 0), ERR_INTEGRITY);
    assert_int_equal(node_log_restore(w.log, &k.piece[0].message.segment, on_restored, NULL), ERR_INTEGRITY);
    world_entry_done(&r);
    keep_done(&k);
}

/* Less is on the disk than was committed: the log breaks with the next thing that it does. */
static void lose_the_last(struct kept *k)
{
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    uint8_t key[8];
    append_ok(0, 30);
    until_head(30);
    keep(k, 0);
    set_back(10);
    u64be_put(9, key);
    assert_int_equal(store_begin(w.store, true, &t, &err), 0);
    assert_int_equal(store_delete(t, STORE_ENTRIES, BYTES_OF(key)), 0);
    assert_int_equal(store_commit(t, &err), 0);
    struct msg_segment m = k->piece[0].message.segment;
    m.from = 10;
    m.entries.at += 10;
    m.entries.count -= 10;
    world_syncs_to_fail = 1;
    assert_int_equal(restore(&m), ERR_STORAGE);
    assert_null(node_log_broken(w.log));
}

static void test_restore_waits_for_a_log_that_breaks(void **state)
{
    (void)state;
    struct kept k;
    struct visit_entry r;
    size_t done = 0;
    lose_the_last(&k);
    restored.done = false;
    world_entry(&w, &r, 0, &done);
    assert_int_equal(node_log_receipt(w.log, &r.append, 0), 0);
    assert_int_equal(node_log_restore(w.log, &k.piece[0].message.segment, on_restored, NULL), 0);
    assert_false(restored.done);
    world_until_count(&w, &done, 1);
    assert_int_equal(r.err.code, ERR_INTEGRITY);
    assert_true(restored.done);
    assert_int_equal(restored.err.code, ERR_INTEGRITY);
    world_entry_done(&r);
    keep_done(&k);
}

static void test_restore_of_a_log_that_lost_something(void **state)
{
    (void)state;
    struct kept k;
    lose_the_last(&k);
    assert_int_equal(restore(&k.piece[0].message.segment), ERR_INTEGRITY);
    assert_non_null(node_log_broken(w.log));
    keep_done(&k);
}

/* ---- halted */

static void test_halt(void **state)
{
    (void)state;
    const struct err forked = {ERR_EQUIVOCATION, "this log has forked"};
    struct visit_entry v[3], r;
    size_t done = 0;
    append_ok(0, 5);
    until_head(5);
    w.mode = TOKEN_HANGS;
    for (size_t i = 0; i < 3; i++) {
        world_entry(&w, &v[i], 5 + i, &done);
        assert_int_equal(node_log_append(w.log, &v[i].append), 0);
    }
    while (!w.question.waiting) /* one waits for the token; the others may be in the store's hands */
        world_run_some(&w, 1);
    node_log_halt(w.log, &forked);
    world_until_count(&w, &done, 3);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(v[i].err.code, ERR_EQUIVOCATION);
        world_entry_done(&v[i]);
    }
    w.mode = TOKEN_SIGNS;
    world_tick(&w, LOG_RETRY_MS);
    while (w.question.waiting)
        world_run_some(&w, 1);
    assert_int_equal(world_head_size(&w), 5);
    assert_int_equal(last_head(), 5);
    world_entry(&w, &r, 0, &done);
    assert_int_equal(node_log_append(w.log, &r.append), ERR_EQUIVOCATION);
    assert_int_equal(node_log_receipt(w.log, &r.append, 0), ERR_EQUIVOCATION);
    assert_string_equal(node_log_broken(w.log)->text, "this log has forked");
    unsigned asked = w.asked;
    for (unsigned i = 0; i < 20; i++) {
        world_tick(&w, LOG_RETRY_MS);
        world_run_some(&w, 5);
    }
    assert_int_equal(w.asked, asked);
    world_entry_done(&r);
}

/* While it still waits for the token, and reads: who waits for ready hears of it at once, with its own error. */
static void test_halt_at_start(void **state)
{
    (void)state;
    const struct err forked = {ERR_EQUIVOCATION, "this log has forked"};
    struct visit_entry v;
    size_t done = 0;
    w.mode = TOKEN_AWAY;
    world_entry(&w, &v, 0, &done);
    assert_int_equal(node_log_append(w.log, &v.append), 0);
    while (done == 0) {
        world_tick(&w, LOG_RETRY_MS);
        world_run_some(&w, 20);
    }
    world_entry_done(&v);
    world_close(&w);
    assert_int_equal(world_start(&w, MAP), 0);
    while (w.asked == 0 || w.question.waiting)
        world_run_some(&w, 1);
    world_tick(&w, LOG_RETRY_MS); /* reads what is to be signed */
    node_log_halt(w.log, &forked);
    assert_false(w.is_ready);
    while (!w.is_ready) {
        world_tick(&w, LOG_RETRY_MS);
        world_run_some(&w, 20);
    }
    assert_int_equal(w.ready_err.code, ERR_EQUIVOCATION);
}

/* ---- pruning */

static void own_proof(const struct made_log *reference, uint64_t index, uint64_t size)
{
    struct proof_out o;
    struct err err = {.code = 0};
    uint8_t root[HASH_LEN];
    if (mirror_prove(w.store, BYTES_NONE, index, size, &o, &err) != 0)
        fail_msg("%s", err.text);
    made_root(reference, size, root);
    assert_int_equal(merkle_verify_inclusion(o.leaf, index, size, (const uint8_t(*)[HASH_LEN])o.path, o.count, root),
                     0);
    proof_done(&o);
}

/* The own log's tree, kept in memory as a reference. */
static void read_reference(struct made_log *l, uint64_t size)
{
    struct store_txn *t = NULL;
    struct err err;
    made_log_new(l, "n1", 1, size, UINT64_MAX);
    assert_int_equal(store_begin(w.store, false, &t, &err), 0);
    for (unsigned level = 0; size >> level > 0; level++)
        for (uint64_t i = 0; i < size >> level; i++) {
            uint8_t key[9] = {(uint8_t)level, 0, 0, 0, 0, 0, 0, (uint8_t)(i >> 8), (uint8_t)i};
            struct bytes value;
            assert_int_equal(store_get(t, STORE_NODES, BYTES_OF(key), &value), 0);
            memcpy(l->node[level][i], value.p, HASH_LEN);
        }
    store_abort(t);
}

static void expect_receipt(uint64_t index, int code)
{
    struct visit_entry r;
    size_t done = 0;
    world_entry(&w, &r, 0, &done);
    assert_int_equal(node_log_receipt(w.log, &r.append, index), 0);
    world_until_count(&w, &done, 1);
    if (r.err.code != code)
        fail_msg("entry %llu: %d %s", (unsigned long long)index, r.err.code, r.err.text);
    if (code == ERR_NOT_FOUND)
        assert_non_null(strstr(r.err.text, "was pruned: this node keeps those from "));
    world_entry_done(&r);
}

static void test_prune(void **state)
{
    (void)state;
    struct made_log reference;
    struct err err = {.code = 0};
    struct segment_out o;
    append_ok(0, 3000);
    until_head(3000);
    read_reference(&reference, 3000);
    const uint64_t minimum[] = {256, 1280, 2816};
    for (size_t i = 0; i < 3; i++) {
        if (mirror_prune(w.store, BYTES_NONE, minimum[i], &err) != 0)
            fail_msg("%s", err.text);
        for (unsigned round = 0; round < 2; round++) {
            expect_receipt(minimum[i] - 1, ERR_NOT_FOUND);
            expect_receipt(minimum[i], 0);
            expect_receipt(2999, 0);
            assert_int_equal(read_from(minimum[i] - 1), 0);
            assert_int_equal(restored.err.code, ERR_NOT_FOUND);
            assert_int_equal(read_from(minimum[i]), 100);
            for (uint64_t index = minimum[i]; index < 3000; index += 61)
                own_proof(&reference, index, 3000);
            for (uint64_t size = minimum[i] + 1; size < 3000; size += 97)
                own_proof(&reference, minimum[i], size);
            assert_int_equal(segment_read(w.store, BYTES_NONE, minimum[i] - 1, 0, &o, &err), ERR_NOT_FOUND);
            assert_int_equal(segment_read(w.store, BYTES_NONE, minimum[i], 0, &o, &err), 0);
            segment_done(&o);
            assert_int_equal(rows(STORE_ENTRIES), 3000 - minimum[i]);
            reopen(false);
            assert_int_equal(world_head_size(&w), 3000);
        }
    }
    assert_int_equal(rows(STORE_CHECKPOINTS) > 0, 1);
    append_ok(3000, 2000);
    reopen(false);
    assert_int_equal(world_head_size(&w), 5000);
    expect_receipt(2816, 0);
    assert_int_equal(mirror_prune(w.store, BYTES_NONE, 100, &err), ERR_USAGE);
    assert_int_equal(mirror_prune(w.store, BYTES_NONE, 5120, &err), ERR_NOT_FOUND);
    made_log_done(&reference);
}

/* A checkpoint that ends where nothing is kept any more does not hold the entry: no word of damage. */
static void test_receipt_under_what_was_pruned(void **state)
{
    (void)state;
    struct err err = {.code = 0};
    struct buf note;
    append_ok(0, 600);
    until_head(600);
    assert_int_equal(mirror_prune(w.store, BYTES_NONE, 512, &err), 0);
    signed_note(100, 1, &note);
    for (uint64_t index = 99; index < 600; index += 451) {
        struct visit_entry r;
        size_t done = 0;
        world_entry(&w, &r, 0, &done);
        assert_int_equal(node_log_receipt_under(w.log, &r.append, index, buf_view(&note)), 0);
        world_until_count(&w, &done, 1);
        if (r.err.code != (index < 512 ? ERR_NOT_FOUND : ERR_PROOF))
            fail_msg("entry %llu: %d %s", (unsigned long long)index, r.err.code, r.err.text);
        world_entry_done(&r);
    }
    buf_done(&note);
}

static void test_pruned_altered(void **state)
{
    (void)state;
    struct err err = {.code = 0};
    struct store_txn *t = NULL;
    struct bytes value;
    const uint8_t own = 0;
    append_ok(0, 600);
    until_head(600);
    assert_int_equal(mirror_prune(w.store, BYTES_NONE, 512, &err), 0);
    assert_int_equal(store_begin(w.store, true, &t, &err), 0);
    assert_int_equal(store_get(t, STORE_MIRRORS, BYTES(&own, 1), &value), 0);
    uint8_t copy[CHECKPOINT_MAX];
    memcpy(copy, value.p, value.len);
    copy[30] ^= 1;
    assert_int_equal(store_put(t, STORE_MIRRORS, BYTES(&own, 1), BYTES(copy, value.len), false, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
    world_close(&w);
    assert_int_equal(world_open(&w, MAP), ERR_INTEGRITY);
    assert_non_null(strstr(w.ready_err.text, "pruned below entry 512 were altered"));
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_heads_are_told),
        T(test_head_waits_for_the_disk),
        T(test_closed),
        T(test_receipt_under),
        T(test_restore),
        T(test_restore_cut_and_opened),
        T(test_restore_refused),
        T(test_restore_fails_on_disk),
        T(test_restore_while_stopping),
        T(test_restore_altered_on_disk),
        T(test_restore_waits_for_a_log_that_breaks),
        T(test_restore_of_a_log_that_lost_something),
        T(test_halt),
        T(test_halt_at_start),
        T(test_prune),
        T(test_receipt_under_what_was_pruned),
        T(test_pruned_altered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
