/* mirror_test: what is stored of others' logs, what is refused, what is recorded as cosigned, forks. */
#include "common/ledger/entry.h"
#include "node/ledger/held.h"
#include "tests/lib/mirror_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
/* after the above */
#include <cmocka.h>

#define NEVER UINT64_MAX

static struct shelf_of_logs s;
static struct made_log a; /* n3 */
static struct made_log b; /* the same author's other log: different from entry 40 on */
static struct made_log z; /* and one that differs from the first entry on */

static int group_setup(void **state)
{
    static struct logs_of_tests with = {
        .made = {{&a, "n3", 3, 700, NEVER}, {&b, "n3", 3, 700, 40}, {&z, "n3", 3, 700, 0}}, .shelf = {&s}};
    return logs_group_setup(&with, state);
}

/* ---- results */

static void test_grows(void **state)
{
    (void)state;
    assert_int_equal(logs_store(&s, &a, 0, 10, 10), GOSSIP_STORED);
    assert_int_equal(logs_store(&s, &a, 10, 10, 10), GOSSIP_KNOWN);
    assert_int_equal(logs_store(&s, &a, 10, 300, 300), GOSSIP_STORED);
    assert_int_equal(s.state.held.size, 300);
    assert_int_equal(s.state.head.size, 300);
    assert_int_equal(s.state.cosigned.size, 0);
    assert_false(s.cosign);
    assert_int_equal(logs_store(&s, &a, 250, 290, 290), GOSSIP_KNOWN);
    assert_int_equal(logs_store(&s, &a, 250, 650, 650), GOSSIP_STORED); /* overlaps */
    assert_int_equal(logs_store(&s, &a, 0, 700, 700), GOSSIP_STORED);
    assert_int_equal(logs_store(&s, &a, 0, 700, 700), GOSSIP_KNOWN);
    logs_reopen(&s);
    logs_hold(&s, &a, 700);
    assert_int_equal(logs_count(&s, STORE_MIRROR_ENTRIES), 700);
    assert_int_equal(logs_count(&s, STORE_MIRROR_NODES), 3); /* 2 of level 8, 1 of level 9 */
}

static void test_gap(void **state)
{
    (void)state;
    assert_int_equal(logs_store(&s, &a, 5, 10, 10), GOSSIP_GAP);
    assert_int_equal(s.state.held.size, 0);
    assert_int_equal(logs_store(&s, &a, 0, 10, 10), GOSSIP_STORED);
    assert_int_equal(logs_store(&s, &a, 11, 20, 20), GOSSIP_GAP);
    assert_int_equal(s.state.held.size, 10);
    logs_hold(&s, &a, 10);
}

/* One way each to be wrong, for a segment [from, 20) after `from` entries are held. */
static void spoil_note(struct made_segment *m)
{
    m->note.p[m->note.len - 20] ^= 1;
}
static void spoil_entry(struct made_segment *m)
{
    static uint8_t copy[ENTRY_MAX];
    memcpy(copy, m->entries[3].entry.p, m->entries[3].entry.len);
    copy[m->entries[3].entry.len - 1] ^= 1;
    m->entries[3].entry.p = copy;
}
static void spoil_encoding(struct made_segment *m)
{
    m->entries[3].entry.len--;
}
static void spoil_order(struct made_segment *m)
{
    struct msg_entry_bytes one = m->entries[3];
    m->entries[3] = m->entries[4];
    m->entries[4] = one;
}
static void spoil_from(struct made_segment *m)
{
    m->segment.from++;
    m->segment.count--;
}
static void spoil_count(struct made_segment *m)
{
    m->segment.count--; /* cut, but without a proof */
}
static void spoil_proof(struct made_segment *m)
{
    m->proof[0].hash = BYTES(m->hashes[0], HASH_LEN);
    m->segment.proof_count = 1;
}
static void spoil_proof_length(struct made_segment *m)
{
    m->proof[0].hash = BYTES(m->hashes[0], 5);
    m->segment.proof_count = 1;
}
static void spoil_author(struct made_segment *m)
{
    m->segment.author = BYTES_NONE;
}
static void spoil_author_length(struct made_segment *m)
{
    static const char name[65] = "a234567890123456789012345678901234567890123456789012345678901234";
    m->segment.author = BYTES(name, 65);
}
static void spoil_author_byte(struct made_segment *m)
{
    m->segment.author = BYTES("\0", 1); /* the own log's row */
}
static void spoil_nothing(struct made_segment *m)
{
    (void)m;
}

static const struct {
    const char *name;
    void (*spoil)(struct made_segment *m);
    enum gossip_result alone, after; /* from 0, and as a continuation */
} spoils[] = {
    {"nothing", spoil_nothing, GOSSIP_STORED, GOSSIP_STORED},
    {"note", spoil_note, GOSSIP_BAD, GOSSIP_BAD},
    {"entry", spoil_entry, GOSSIP_BAD, GOSSIP_CONFLICT}, /* or a fork: nobody can tell */
    {"encoding", spoil_encoding, GOSSIP_BAD, GOSSIP_BAD},
    {"order", spoil_order, GOSSIP_BAD, GOSSIP_BAD},
    {"from", spoil_from, GOSSIP_BAD, GOSSIP_BAD},
    {"count", spoil_count, GOSSIP_BAD, GOSSIP_CONFLICT},
    {"proof", spoil_proof, GOSSIP_BAD, GOSSIP_CONFLICT},
    {"proof length", spoil_proof_length, GOSSIP_BAD, GOSSIP_CONFLICT},
    {"no author", spoil_author, GOSSIP_BAD, GOSSIP_BAD},
    {"a long author", spoil_author_length, GOSSIP_BAD, GOSSIP_BAD},
    {"an author that is no name", spoil_author_byte, GOSSIP_BAD, GOSSIP_BAD},
};

static void test_spoilt(void **state)
{
    (void)state;
    for (size_t i = sizeof(spoils) / sizeof(spoils[0]); i-- > 0;)
        for (uint64_t from = 0; from <= 9; from += 9) {
            struct made_segment m;
            logs_remove(&s);
            logs_open(&s);
            if (from > 0)
                assert_int_equal(logs_store(&s, &a, 0, from, from), GOSSIP_STORED);
            made_segment(&a, from, 20, 20, &m);
            spoils[i].spoil(&m);
            enum gossip_result r = logs_take(&s, &m.segment, &a.key, NULL);
            if (r != (from == 0 ? spoils[i].alone : spoils[i].after))
                fail_msg("%s, from %llu: %d", spoils[i].name, (unsigned long long)from, (int)r);
            if (r != GOSSIP_STORED)
                assert_int_equal(logs_count(&s, STORE_MIRROR_ENTRIES), from);
            made_segment_done(&m);
        }
}

static void test_another_key(void **state)
{
    (void)state;
    struct made_log other;
    struct made_segment m;
    made_log_new(&other, "n3", 4, 20, NEVER);
    made_segment(&other, 0, 20, 20, &m);
    assert_int_equal(logs_take(&s, &m.segment, &a.key, NULL), GOSSIP_BAD);
    assert_int_equal(logs_take(&s, &m.segment, &other.key, NULL), GOSSIP_STORED);
    made_segment_done(&m);
    made_log_done(&other);
}

/* Nobody can sign a log so long that a node cannot count its leaves. */
static void test_log_beyond_its_last_leaf(void **state)
{
    (void)state;
    static const uint8_t any[HASH_LEN];
    struct message *m = NULL;
    struct checkpoint c = {.size = MERKLE_SIZE_MAX + 1};
    struct buf entry, text, note;
    buf_init(&entry, ENTRY_MAX);
    buf_init(&text, CHECKPOINT_MAX);
    buf_init(&note, CHECKPOINT_MAX);
    assert_int_equal(entry_parse(buf_view(&a.entry[0]), &m, &s.err), 0);
    m->entry.index = MERKLE_SIZE_MAX;
    assert_int_equal(entry_make(&m->entry, &entry, &s.err), 0);
    memcpy(c.origin, a.key.name, sizeof(c.origin));
    checkpoint_text(&c, &text);
    assert_int_equal(note_sign(buf_view(&text), a.key.name, a.secret, &note, &s.err), 0);
    struct msg_entry_bytes last = {buf_view(&entry)};
    struct msg_hash range = {BYTES_OF(any)};
    struct mirror_segment segment = {.author = bytes_str(a.name),
                                     .from = MERKLE_SIZE_MAX,
                                     .entries = &last,
                                     .count = 1,
                                     .range = &range,
                                     .range_count = 1,
                                     .note = buf_view(&note)};
    assert_int_equal(logs_take(&s, &segment, &a.key, NULL), GOSSIP_BAD);
    message_free(m);
    buf_done(&entry);
    buf_done(&text);
    buf_done(&note);
}

/* For a log of 20 entries. */
static void replace_entry(struct made_log *l, struct msg_entry e)
{
    buf_done(&l->entry[e.index]);
    assert_int_equal(entry_make(&e, &l->entry[e.index], &s.err), 0);
    merkle_leaf(buf_view(&l->entry[e.index]), l->node[0][e.index]);
    for (unsigned level = 1; level < 5; level++)
        for (uint64_t i = 0; i < 20u >> level; i++)
            merkle_node(l->node[level - 1][2 * i], l->node[level - 1][2 * i + 1], l->node[level][i]);
}

static void put_reset(struct made_log *l, uint64_t index, uint64_t number)
{
    static const uint8_t hash[HASH_LEN] = {1};
    replace_entry(
        l, (struct msg_entry){
               .type = ENTRY_CLOCK, .index = index, .time_ms = 1, .count = number, .document_hash = BYTES_OF(hash)});
}

static enum gossip_result store_after_resets(const struct made_log *l, uint64_t from, uint64_t to, uint64_t resets)
{
    struct made_segment m;
    made_segment(l, from, to, to, &m);
    m.segment.clock_resets = resets;
    const enum gossip_result result = logs_take(&s, &m.segment, &l->key, NULL);
    made_segment_done(&m);
    return result;
}

static void test_time_falls_once_for_each_reset(void **state)
{
    (void)state;
    struct made_log l;
    made_log_new(&l, "n3", 3, 20, NEVER);
    put_reset(&l, 10, 1);
    assert_int_equal(store_after_resets(&l, 0, 15, 0), GOSSIP_BUSY);
    assert_int_equal(store_after_resets(&l, 0, 15, 1), GOSSIP_STORED);

    logs_reopen(&s);
    put_reset(&l, 17, 1);
    assert_int_equal(store_after_resets(&l, 15, 20, 2), GOSSIP_BAD);
    put_reset(&l, 17, 2);
    assert_int_equal(store_after_resets(&l, 15, 20, 1), GOSSIP_BUSY);
    assert_int_equal(store_after_resets(&l, 5, 20, 2), GOSSIP_STORED); /* it overlaps the first reset */
    made_log_done(&l);
}

/* Who signs a time that falls has broken the log's rule, whatever its tree says. */
static void test_time_falls(void **state)
{
    (void)state;
    struct made_log l;
    made_log_new(&l, "n3", 3, 20, NEVER);
    replace_entry(&l, (struct msg_entry){.type = ENTRY_START, .index = 10, .time_ms = 1});
    assert_int_equal(logs_store(&s, &l, 0, 20, 20), GOSSIP_BAD); /* within the segment */
    assert_int_equal(logs_store(&s, &l, 0, 10, 10), GOSSIP_STORED);
    assert_int_equal(logs_store(&s, &l, 10, 20, 20), GOSSIP_BAD); /* against what is held */
    assert_int_equal(s.state.held.size, 10);
    made_log_done(&l);
}

static void test_conflicts(void **state)
{
    (void)state;
    /* held of a, then what comes of b */
    const struct {
        const struct made_log *l;
        uint64_t held, from, to, size;
        enum gossip_result result;
    } cases[] = {
        {&b, 100, 0, 100, 100, GOSSIP_CONFLICT},   /* same size, other root */
        {&b, 100, 100, 100, 100, GOSSIP_CONFLICT}, /* the note alone */
        {&b, 100, 50, 60, 60, GOSSIP_CONFLICT},    /* an older one */
        {&b, 100, 0, 30, 30, GOSSIP_KNOWN},        /* where they agree */
        {&b, 100, 0, 200, 200, GOSSIP_CONFLICT},   /* the whole log */
        {&b, 100, 100, 200, 200, GOSSIP_CONFLICT}, /* its tail */
        {&b, 100, 90, 200, 200, GOSSIP_CONFLICT},  /* with some that are held */
        {&b, 100, 100, 150, 200, GOSSIP_CONFLICT}, /* cut, with a proof */
        {&b, 100, 100, 100, 200, GOSSIP_CONFLICT}, /* a newer note with a proof */
        {&b, 40, 40, 200, 200, GOSSIP_STORED},     /* nothing contradicts yet */
        {&z, 1, 1, 2, 2, GOSSIP_CONFLICT},         {&z, 512, 512, 600, 600, GOSSIP_CONFLICT},
        {&a, 100, 90, 200, 200, GOSSIP_STORED},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        logs_remove(&s);
        logs_open(&s);
        assert_int_equal(logs_store(&s, &a, 0, cases[i].held, cases[i].held), GOSSIP_STORED);
        enum gossip_result r = logs_store(&s, cases[i].l, cases[i].from, cases[i].to, cases[i].size);
        if (r != cases[i].result)
            fail_msg("case %zu: %d", i, (int)r);
        if (r == GOSSIP_STORED)
            continue;
        assert_int_equal(s.state.held.size, cases[i].held);
        logs_hold(&s, &a, cases[i].held);
    }
}

/* ---- cut segments */

static void test_cut(void **state)
{
    (void)state;
    assert_int_equal(logs_cosign(&s, &a, 0, 100, 500, NULL), GOSSIP_STORED);
    assert_int_equal(s.state.held.size, 100);
    assert_int_equal(s.state.head.size, 500);
    assert_false(s.cosign); /* not all of it is here */
    assert_int_equal(logs_store(&s, &a, 100, 300, 600), GOSSIP_STORED);
    assert_int_equal(s.state.head.size, 500); /* until it is held: it is a promise of the author's to be compared */
    logs_hold(&s, &a, 300);
    assert_int_equal(logs_cosign(&s, &a, 300, 550, 600, NULL), GOSSIP_STORED);
    assert_int_equal(s.state.head.size, 600);
    assert_false(s.cosign);
    assert_int_equal(logs_cosign(&s, &a, 550, 600, 600, NULL), GOSSIP_STORED);
    assert_true(s.cosign);
    assert_int_equal(s.state.cosigned.size, 600);
    logs_hold(&s, &a, 600);
    assert_int_equal(logs_store(&s, &a, 600, 600, 700), GOSSIP_STORED); /* a note and its proof */
    assert_int_equal(s.state.head.size, 700);
    assert_int_equal(logs_store(&s, &a, 600, 600, 700), GOSSIP_KNOWN);
}

/* A note that reached beyond what was held is compared when that is held. */
static void test_promise_broken(void **state)
{
    (void)state;
    assert_int_equal(logs_store(&s, &b, 0, 30, 60), GOSSIP_STORED);
    assert_int_equal(logs_store(&s, &a, 30, 35, 60), GOSSIP_CONFLICT); /* two notes of one size: proof enough */
    assert_int_equal(s.state.held.size, 30);
    assert_int_equal(logs_store(&s, &a, 30, 50, 55), GOSSIP_STORED); /* no contradiction to what is held */
    assert_int_equal(logs_store(&s, &a, 50, 100, 100), GOSSIP_CONFLICT);
    assert_int_equal(logs_store(&s, &a, 50, 60, 60), GOSSIP_CONFLICT);
    assert_int_equal(s.state.held.size, 50);
    logs_hold(&s, &a, 50);
}

/* ---- cosigning: compare and persist */

static struct tree_head cosigned_on_disk(void)
{
    struct store_txn *t = NULL;
    struct mirror_state state;
    logs_reopen(&s);
    assert_int_equal(store_begin(s.store, false, &t, &s.err), 0);
    assert_int_equal(mirror_state(t, bytes_str("n3"), &state, &s.err), 0);
    store_abort(t);
    return state.cosigned;
}

static struct tree_head floor_of(const struct made_log *l, uint64_t size)
{
    struct tree_head h = {.size = size};
    made_root(l, size, h.root);
    return h;
}

static bool again(const struct tree_head *floor)
{
    struct mirror_state state;
    bool cosign = false;
    assert_int_equal(mirror_cosign(s.store, bytes_str("n3"), floor, &state, &cosign, &s.err), 0);
    assert_true(!cosign || (state.cosigned.size == state.head.size && state.head.size == state.held.size));
    return cosign;
}

static void test_cosign(void **state)
{
    (void)state;
    uint8_t root[HASH_LEN];
    const struct tree_head none = {.size = 0}, f20 = floor_of(&a, 20), f21 = floor_of(&a, 21), f31 = floor_of(&a, 31);
    assert_int_equal(logs_cosign(&s, &a, 0, 20, 20, &f21), GOSSIP_STORED);
    assert_false(s.cosign); /* below the floor */
    assert_int_equal(cosigned_on_disk().size, 0);
    assert_false(again(&f21));
    assert_true(again(&f20));
    made_root(&a, 20, root);
    assert_int_equal(cosigned_on_disk().size, 20); /* before anybody was asked to sign */
    assert_memory_equal(cosigned_on_disk().root, root, HASH_LEN);
    assert_true(again(&none)); /* the same once more */
    assert_int_equal(logs_cosign(&s, &a, 20, 30, 30, NULL), GOSSIP_STORED);
    assert_true(s.cosign);
    assert_int_equal(cosigned_on_disk().size, 30);
    assert_int_equal(logs_cosign(&s, &a, 30, 30, 30, NULL), GOSSIP_KNOWN);
    assert_true(s.cosign);
    assert_false(again(&f31));
    assert_int_equal(logs_store(&s, &a, 30, 40, 40), GOSSIP_STORED);
    assert_int_equal(cosigned_on_disk().size, 30); /* storing alone records nothing */
    assert_int_equal(logs_cosign(&s, &a, 0, 20, 20, NULL), GOSSIP_KNOWN);
    assert_true(s.cosign); /* the newest, not the old one */
    assert_int_equal(s.state.cosigned.size, 40);
}

/* The disk was set back to 40, and peers say that 100 of the one branch may be cosigned: the other one is not, however
 * long it is, and whoever asks how often. */
static void test_another_branch_than_the_floor(void **state)
{
    (void)state;
    const struct tree_head lost = floor_of(&a, 100), same = floor_of(&b, 100), early = floor_of(&a, 39);
    const struct tree_head told = floor_of(&z, 39);
    assert_int_equal(logs_store(&s, &a, 0, 40, 40), GOSSIP_STORED);
    assert_false(again(&told)); /* nothing is recorded here yet that it could be compared with */
    assert_true(again(&early));
    assert_int_equal(logs_cosign(&s, &b, 40, 120, 120, &lost), GOSSIP_STORED);
    assert_false(s.cosign);
    assert_false(again(&lost));
    assert_int_equal(logs_cosign(&s, &b, 120, 120, 120, &lost), GOSSIP_KNOWN);
    assert_false(s.cosign);
    assert_int_equal(logs_cosign(&s, &b, 120, 150, 150, &lost), GOSSIP_STORED);
    assert_false(s.cosign);
    assert_int_equal(cosigned_on_disk().size, 40);
    assert_int_equal(logs_cosign(&s, &b, 150, 160, 160, &same), GOSSIP_STORED);
    assert_true(s.cosign);
    assert_int_equal(cosigned_on_disk().size, 160);
    assert_true(again(&lost)); /* as much is recorded on this disk: no second branch comes of it */
}

/* What was pruned cannot be compared any more: only the size of the floor counts. */
static void test_floor_below_what_is_kept(void **state)
{
    (void)state;
    const struct tree_head gone = floor_of(&a, 100), kept = floor_of(&b, 300);
    assert_int_equal(logs_store(&s, &a, 0, 600, 600), GOSSIP_STORED);
    assert_int_equal(mirror_prune(s.store, bytes_str("n3"), 256, &s.err), 0);
    assert_false(again(&kept));
    assert_true(again(&gone));
}

static void test_conflict_is_not_cosigned(void **state)
{
    (void)state;
    assert_int_equal(logs_cosign(&s, &a, 0, 100, 100, NULL), GOSSIP_STORED);
    assert_int_equal(logs_cosign(&s, &b, 0, 200, 200, NULL), GOSSIP_CONFLICT);
    assert_false(s.cosign);
    assert_int_equal(logs_cosign(&s, &b, 100, 100, 100, NULL), GOSSIP_CONFLICT);
    assert_false(s.cosign);
    assert_int_equal(cosigned_on_disk().size, 100);
}

/* However it came to stand there: what was recorded stands against another root of the same size. */
static void test_another_root_is_recorded(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    struct mirror_record r;
    struct buf note;
    assert_int_equal(logs_store(&s, &a, 0, 100, 100), GOSSIP_STORED);
    made_note(&b, 100, &note);
    assert_int_equal(store_begin(s.store, true, &t, &s.err), 0);
    assert_int_equal(record_get(t, bytes_str("n3"), &r, &s.err), 0);
    assert_int_equal(noted_make(buf_view(&note), &r.cosigned, &s.err), 0);
    assert_int_equal(record_put(t, bytes_str("n3"), &r, &s.err), 0);
    assert_int_equal(store_commit(t, &s.err), 0);
    record_done(&r);
    buf_done(&note);
    assert_false(again(NULL));
    assert_int_equal(logs_cosign(&s, &a, 100, 100, 100, NULL), GOSSIP_KNOWN);
    assert_false(s.cosign);
}

static void test_nothing_held(void **state)
{
    (void)state;
    struct mirror_state held;
    bool cosign = true;
    assert_int_equal(mirror_cosign(s.store, bytes_str("n3"), NULL, &held, &cosign, &s.err), ERR_NOT_FOUND);
    assert_int_equal(mirror_load(s.store, bytes_str("n3"), &a.key, &held, &s.err), ERR_NOT_FOUND);
    assert_int_equal(mirror_load(s.store, BYTES_NONE, &a.key, &held, &s.err), ERR_NOT_FOUND);
}

/* ---- confirmed notes */

static enum gossip_result with_confirmed(const struct made_log *segment_of, uint64_t from, uint64_t to,
                                         const struct made_log *l, const struct made_mirrors *k, uint64_t size,
                                         size_t count)
{
    struct made_segment m;
    struct buf confirmed;
    made_segment(segment_of, from, to, to, &m);
    made_confirmed(l, k, size, count, &confirmed);
    m.segment.confirmed = buf_view(&confirmed);
    enum gossip_result r = logs_take(&s, &m.segment, &a.key, &k->mirrors);
    buf_done(&confirmed);
    made_segment_done(&m);
    return r;
}

static uint64_t confirmed_size(void)
{
    struct buf note, confirmed, cosigned;
    struct bytes text;
    struct checkpoint c = {.size = 0};
    buf_init(&note, CHECKPOINT_MAX);
    buf_init(&confirmed, CHECKPOINT_MAX);
    buf_init(&cosigned, CHECKPOINT_MAX);
    assert_int_equal(mirror_notes(s.store, bytes_str("n3"), &note, &confirmed, &cosigned, &s.err), 0);
    if (confirmed.len > 0) {
        assert_int_equal(note_text(buf_view(&confirmed), &text, &s.err), 0);
        assert_int_equal(checkpoint_parse(text, &c, &s.err), 0);
    }
    buf_done(&note);
    buf_done(&confirmed);
    buf_done(&cosigned);
    return c.size;
}

static void test_confirmed(void **state)
{
    (void)state;
    struct made_mirrors k;
    struct buf note;
    made_mirrors_new(&k, 4); /* q = 3 */
    assert_int_equal(with_confirmed(&a, 0, 50, &a, &k, 30, 2), GOSSIP_STORED);
    assert_int_equal(confirmed_size(), 0); /* no quorum */
    assert_int_equal(with_confirmed(&a, 50, 60, &a, &k, 61, 3), GOSSIP_STORED);
    assert_int_equal(confirmed_size(), 0); /* beyond what is held */
    assert_int_equal(with_confirmed(&a, 60, 60, &a, &k, 60, 3), GOSSIP_KNOWN);
    assert_int_equal(confirmed_size(), 60);
    assert_int_equal(with_confirmed(&a, 60, 70, &a, &k, 50, 4), GOSSIP_STORED);
    assert_int_equal(confirmed_size(), 60); /* the newest stays */
    assert_int_equal(with_confirmed(&a, 70, 80, &b, &k, 75, 3), GOSSIP_CONFLICT);
    assert_int_equal(confirmed_size(), 60);
    assert_int_equal(s.state.held.size, 70);
    made_confirmed(&a, &k, 80, 3, &note); /* this store's own log is empty */
    assert_int_equal(mirror_put_own_confirmed(s.store, buf_view(&note), 0, &s.err), ERR_NOT_FOUND);
    buf_done(&note);
    logs_hold(&s, &a, 70);
    made_mirrors_done(&k);
}

/* ---- forks */

static void fork_of(const struct made_log *one, const struct made_log *other, uint64_t size, struct buf *ret)
{
    struct buf note_a, note_b;
    made_note(one, size, &note_a);
    made_note(other, size, &note_b);
    struct fork_side sides[2] = {{.note = buf_view(&note_a)}, {.note = buf_view(&note_b)}};
    buf_init(ret, FORK_MAX);
    assert_int_equal(fork_make(bytes_str(one->name), &one->key, 0, &sides[0], &sides[1], ret, &s.err), 0);
    buf_done(&note_a);
    buf_done(&note_b);
}

static bool put_fork(const struct made_log *one, const struct made_log *other, uint64_t size)
{
    struct buf fork;
    bool is_new = false;
    fork_of(one, other, size, &fork);
    if (forks_put(s.store, buf_view(&fork), &is_new, &s.err) != 0)
        fail_msg("%s", s.err.text);
    buf_done(&fork);
    return is_new;
}

static void test_frozen(void **state)
{
    (void)state;
    struct mirror_state held;
    bool cosign = true;
    assert_int_equal(logs_cosign(&s, &a, 0, 50, 50, NULL), GOSSIP_STORED);
    assert_true(put_fork(&a, &b, 45));
    assert_false(put_fork(&a, &b, 45));
    assert_int_equal(logs_cosign(&s, &a, 50, 60, 60, NULL), GOSSIP_FROZEN);
    assert_int_equal(logs_cosign(&s, &a, 50, 50, 50, NULL), GOSSIP_FROZEN);
    assert_false(s.cosign);
    assert_true(s.state.frozen);
    assert_int_equal(mirror_cosign(s.store, bytes_str("n3"), NULL, &held, &cosign, &s.err), 0);
    assert_false(cosign);
    logs_hold(&s, &a, 50); /* what is held stays */
    logs_reopen(&s);
    assert_int_equal(logs_store(&s, &a, 50, 60, 60), GOSSIP_FROZEN);
}

static void test_frozen_before_anything_is_held(void **state)
{
    (void)state;
    struct mirror_state held;
    assert_true(put_fork(&a, &z, 1));
    assert_int_equal(logs_store(&s, &a, 0, 10, 10), GOSSIP_FROZEN);
    assert_int_equal(mirror_load(s.store, bytes_str("n3"), &a.key, &held, &s.err), 0);
    assert_true(held.frozen);
}

static bool count_one(void *arg, struct bytes fork)
{
    (void)fork;
    ++*(uint64_t *)arg;
    return true;
}

static void test_forks_are_bounded(void **state)
{
    (void)state;
    for (unsigned i = 0; i < FORKS_MAX / FORKS_PER_AUTHOR + 2; i++) {
        struct made_log one, other;
        char name[16];
        (void)snprintf(name, sizeof(name), "x%u", i);
        made_log_new(&one, name, 9, FORKS_PER_AUTHOR + 2, NEVER);
        made_log_new(&other, name, 9, FORKS_PER_AUTHOR + 2, 0);
        bool full = i >= FORKS_MAX / FORKS_PER_AUTHOR;
        for (uint64_t size = 1; size <= FORKS_PER_AUTHOR + 2; size++)
            if (put_fork(&one, &other, size) != (size <= (full ? 1 : FORKS_PER_AUTHOR)))
                fail_msg("author %u, fork %llu", i, (unsigned long long)size);
        made_log_done(&one);
        made_log_done(&other);
    }
    uint64_t count = 0;
    assert_int_equal(forks_each(s.store, count_one, &count, &s.err), 0);
    assert_int_equal(count, FORKS_MAX + 2);
}

static void test_forks_that_are_none(void **state)
{
    (void)state;
    static const uint8_t junk[FORK_MAX + 1];
    bool is_new = true;
    assert_int_not_equal(forks_put(s.store, BYTES(junk, 40), &is_new, &s.err), 0);
    assert_int_not_equal(forks_put(s.store, BYTES_NONE, &is_new, &s.err), 0);
    assert_int_not_equal(forks_put(s.store, BYTES_OF(junk), &is_new, &s.err), 0);
    assert_int_equal(logs_count(&s, STORE_FORKS), 0);
}

/* ---- a store that others' logs have nearly filled */

static int store_in_small(const struct made_log *l, uint64_t from, uint64_t to)
{
    struct made_segment m;
    made_segment(l, from, to, to, &m);
    int rc = mirror_store(s.store, &m.segment, &l->key, NULL, true, NULL, &s.result, &s.state, &s.cosign, &s.err);
    made_segment_done(&m);
    return rc;
}

static void test_reserve(void **state)
{
    (void)state;
    static uint8_t big[(4u << 20) / 8 * 7];
    struct store_txn *t = NULL;
    struct err err = {.code = 0};
    assert_int_equal(logs_cosign(&s, &a, 0, 20, 20, NULL), GOSSIP_STORED);
    store_close(s.store);
    assert_int_equal(store_open(s.folder, 4u << 20, false, &s.store, &err), 0);
    assert_int_equal(store_begin(s.store, true, &t, &err), 0);
    assert_int_equal(store_put(t, STORE_META, bytes_str("a"), BYTES_OF(big), true, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
    assert_int_equal(store_in_small(&a, 20, 30), ERR_STORAGE);
    assert_non_null(strstr(s.err.text, "raise store_gib"));
    logs_hold(&s, &a, 20);
    assert_int_equal(store_in_small(&a, 20, 20), 0); /* what is held is cosigned all the same */
    assert_true(s.cosign);
    assert_int_equal(store_begin(s.store, true, &t, &err), 0);
    assert_int_equal(store_delete(t, STORE_META, bytes_str("a")), 0);
    assert_int_equal(store_commit(t, &err), 0);
    assert_int_equal(store_in_small(&a, 20, 30), 0);
    assert_int_equal(s.result, GOSSIP_STORED);
}

/* ---- the disk */

/* What an entry of a grant's size takes, when six authors write in turn: ten entries each at a time. */
static void test_disk_per_entry(void **state)
{
    (void)state;
    enum { AUTHORS = 6, EACH = 3000, AT_ONCE = 10, ENTRY = 235, MOST = 350 };
    static const uint8_t entry[ENTRY];
    static const char *const names[AUTHORS] = {"n1", "n2", "n3", "n4", "n5", "n6"};
    struct merkle_range held[AUTHORS];
    struct err err = {.code = 0};
    struct stat st;
    char file[128];
    for (size_t i = 0; i < AUTHORS; i++)
        merkle_range_init(&held[i]);
    for (size_t i = 0; i < AUTHORS * EACH / AT_ONCE; i++) {
        struct held_log log = {.author = bytes_str(names[i % AUTHORS])};
        assert_int_equal(store_begin(s.store, true, &log.txn, &err), 0);
        for (size_t j = 0; j < AT_ONCE; j++)
            assert_int_equal(held_append(&log, &held[i % AUTHORS], BYTES_OF(entry), &err), 0);
        assert_int_equal(store_commit(log.txn, &err), 0);
    }
    (void)snprintf(file, sizeof(file), "%s/data.mdb", s.folder);
    assert_int_equal(stat(file, &st), 0);
    assert_in_range(st.st_size / (AUTHORS * EACH), ENTRY, MOST);
}

/* ---- several in one commit */

/* n4's first ten entries, and a segment of n3's after them in the list. */
static void store_two(const struct mirror_segment *second, struct mirror_storing ret[2])
{
    struct made_log other;
    struct made_segment first;
    made_log_new(&other, "n4", 4, 10, NEVER);
    made_segment(&other, 0, 10, 10, &first);
    ret[0] = (struct mirror_storing){.next = &ret[1], .segment = first.segment, .log_key = &other.key, .cosign = true};
    ret[1] = (struct mirror_storing){.segment = *second, .log_key = &a.key, .cosign = true};
    mirror_store_all(s.store, ret);
    logs_fail_at = 0;
    if (ret[0].err.code == 0)
        logs_hold(&s, &other, 10);
    made_segment_done(&first);
    made_log_done(&other);
}

/* The conflict shows only when entries up to 50 are written: the note of before said otherwise of them. */
static void test_refused_in_a_group_leaves_nothing(void **state)
{
    struct mirror_storing o[2];
    struct made_segment m;
    (void)state;
    assert_int_equal(logs_store(&s, &a, 0, 30, 50), GOSSIP_STORED);
    made_segment(&b, 30, 60, 60, &m);
    store_two(&m.segment, o);
    made_segment_done(&m);
    assert_true(o[0].err.code == 0 && o[0].result == GOSSIP_STORED && o[0].recorded);
    assert_true(o[1].err.code == 0 && o[1].result == GOSSIP_CONFLICT && !o[1].recorded);
    assert_int_equal(logs_count(&s, STORE_MIRROR_ENTRIES), 10 + 30);
}

static void test_failed_group_is_stored_one_by_one(void **state)
{
    struct mirror_storing o[2];
    struct made_segment m;
    (void)state;
    made_segment(&a, 0, 20, 20, &m);
    logs_fail_at = 1;
    store_two(&m.segment, o);
    made_segment_done(&m);
    assert_true(o[0].err.code == 0 && o[0].recorded && o[1].err.code == 0 && o[1].recorded);
    logs_reopen(&s);
    logs_hold(&s, &a, 20);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, logs_setup, logs_teardown)
    const struct CMUnitTest tests[] = {
        T(test_grows),
        T(test_refused_in_a_group_leaves_nothing),
        T(test_failed_group_is_stored_one_by_one),
        T(test_gap),
        T(test_spoilt),
        T(test_another_key),
        T(test_log_beyond_its_last_leaf),
        T(test_time_falls),
        T(test_time_falls_once_for_each_reset),
        T(test_conflicts),
        T(test_cut),
        T(test_promise_broken),
        T(test_cosign),
        T(test_another_branch_than_the_floor),
        T(test_floor_below_what_is_kept),
        T(test_conflict_is_not_cosigned),
        T(test_another_root_is_recorded),
        T(test_nothing_held),
        T(test_confirmed),
        T(test_frozen),
        T(test_frozen_before_anything_is_held),
        T(test_forks_are_bounded),
        T(test_forks_that_are_none),
        T(test_reserve),
        T(test_disk_per_entry),
    };
    return cmocka_run_group_tests(tests, group_setup, logs_group_teardown);
}
