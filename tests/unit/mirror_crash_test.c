/* mirror_crash_test: kill -9 while a mirror stores and records, and every way its tables can be altered. */
#include "tests/lib/mirror_world.h"
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define NEVER UINT64_MAX
#define ENTRIES 20000u

static struct shelf_of_logs s;
static struct made_log a, b;

static int group_setup(void **state)
{
    static struct logs_of_tests with = {.made = {{&a, "n3", 3, ENTRIES, NEVER}, {&b, "n3", 3, 100, 40}}, .shelf = {&s}};
    return logs_group_setup(&with, state);
}

/* ---- kills */

struct told { /* what a child's caller may have acted upon */
    uint64_t held, cosigned;
};

static void child(int fd, uint64_t held, unsigned step)
{
    struct shelf_of_logs mine = s;
    if (store_open(s.folder, 512u << 20, false, &mine.store, &mine.err) != 0 || write(fd, "R", 1) != 1)
        _exit(9);
    while (held < ENTRIES) {
        struct made_segment m;
        uint64_t to = held + step < ENTRIES ? held + step : ENTRIES;
        uint64_t note = to + step / 2 < ENTRIES && step % 2 == 0 ? to + step / 2 : to; /* some are cut */
        made_segment(&a, held, to, note, &m);
        if (mirror_store(mine.store, &m.segment, &a.key, NULL, true, NULL, &mine.result, &mine.state, &mine.cosign,
                         &mine.err) != 0 ||
            mine.result != GOSSIP_STORED)
            _exit(9);
        made_segment_done(&m);
        held = mine.state.held.size;
        struct told told = {held, mine.cosign ? mine.state.cosigned.size : 0};
        if (write(fd, &told, sizeof(told)) != sizeof(told))
            _exit(9);
    }
    for (;;)
        pause();
}

static struct told killed_once(uint64_t held, unsigned step, long after_ns)
{
    int fds[2], status = 0;
    char ready = 0;
    struct told told, last = {0, 0};
    assert_int_equal(pipe(fds), 0);
    pid_t pid = fork();
    if (pid == 0) {
        close(fds[0]);
        child(fds[1], held, step);
    }
    close(fds[1]);
    assert_int_equal(read(fds[0], &ready, 1), 1);
    struct timespec moment = {0, after_ns}; /* the moment of death, not a wait for something */
    nanosleep(&moment, NULL);
    kill(pid, SIGKILL);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (!WIFSIGNALED(status))
        fail_msg("the child ended with %d", WEXITSTATUS(status));
    while (read(fds[0], &told, sizeof(told)) == sizeof(told)) {
        last.held = told.held;
        last.cosigned = told.cosigned > last.cosigned ? told.cosigned : last.cosigned;
    }
    close(fds[0]);
    return last;
}

static void test_killed(void **state)
{
    (void)state;
    const char *more = getenv("CRASHES");
    unsigned rounds = more != NULL ? (unsigned)atoi(more) : 25, told_something = 0;
    uint64_t held = 0, cosigned = 0;
    srandom(2);
    for (unsigned i = 0; i < rounds; i++) {
        struct mirror_state now = {.minimum = 0};
        store_close(s.store);
        if (held == ENTRIES) { /* all is there: from the beginning */
            assert_int_equal(store_open(s.folder, 512u << 20, false, &s.store, &s.err), 0);
            logs_remove(&s);
            logs_open(&s);
            store_close(s.store);
            held = cosigned = 0;
        }
        struct told told = killed_once(held, 1u + (unsigned)random() % 300u, random() % 30000000);
        assert_int_equal(store_open(s.folder, 512u << 20, false, &s.store, &s.err), 0);
        int rc = mirror_load(s.store, bytes_str("n3"), &a.key, &now, &s.err);
        if (rc != 0 && (rc != ERR_NOT_FOUND || told.held > 0))
            fail_msg("round %u: %s", i, s.err.text);
        assert_true(now.held.size >= told.held && now.held.size >= held);
        assert_true(now.cosigned.size >= told.cosigned && now.cosigned.size >= cosigned);
        if (now.held.size > 0)
            logs_hold(&s, &a, now.held.size);
        held = now.held.size;
        cosigned = now.cosigned.size;
        told_something += told.cosigned > 0;
        /* what was recorded stands against anything smaller or different */
        if (cosigned > 60) {
            assert_int_equal(logs_cosign(&s, &b, 50, 60, 60, NULL), GOSSIP_CONFLICT);
            assert_false(s.cosign);
        }
    }
    print_message("%u kills, %u after something was recorded as cosigned\n", rounds, told_something);
    assert_true(told_something > 0);
}

/* Every write and sync of one segment's transaction fails once. Nothing of it is there then, or all. */
static void test_any_write_fails(void **state)
{
    (void)state;
    bool all = false;
    unsigned at = 1;
    for (; !all; at++) {
        struct made_segment m;
        struct mirror_state now;
        bool cosign = false;
        logs_remove(&s);
        logs_open(&s);
        assert_int_equal(logs_cosign(&s, &a, 0, 500, 500, NULL), GOSSIP_STORED);
        made_segment(&a, 500, 1000, 1000, &m);
        logs_fail_at = at;
        int rc = mirror_store(s.store, &m.segment, &a.key, NULL, true, NULL, &s.result, &s.state, &cosign, &s.err);
        all = logs_fail_at > 0; /* there are not so many */
        logs_fail_at = 0;
        made_segment_done(&m);
        assert_int_equal(rc, all ? 0 : ERR_STORAGE);
        assert_int_equal(cosign, all);
        logs_reopen(&s);
        assert_int_equal(mirror_load(s.store, bytes_str("n3"), &a.key, &now, &s.err), 0);
        assert_true(now.held.size == 500 || now.held.size == 1000);
        assert_int_equal(now.cosigned.size, now.held.size);
        logs_hold(&s, &a, now.held.size);
        logs_cosign(&s, &a, 500, 1000, 1000, NULL);
        assert_true(s.cosign);
    }
    print_message("%u places to fail\n", at - 2);
    assert_true(at > 4);
}

/* ---- altered tables */

static void refused(const char *words)
{
    struct mirror_state held;
    int rc = mirror_load(s.store, bytes_str("n3"), &a.key, &held, &s.err);
    if (rc != ERR_INTEGRITY || strncmp(s.err.text, "n3: ", 4) != 0 || strstr(s.err.text, words) == NULL)
        fail_msg("\"%s\" is not in %d \"%s\"", words, rc, rc != 0 ? s.err.text : "");
}

static void fresh(void)
{
    logs_remove(&s);
    logs_open(&s);
    assert_int_equal(logs_cosign(&s, &a, 0, 500, 500, NULL), GOSSIP_STORED);
    assert_int_equal(logs_cosign(&s, &a, 500, 600, 600, NULL), GOSSIP_STORED);
}

static void test_altered(void **state)
{
    (void)state;
    const struct {
        uint8_t index[2];
        bool remove;
        const char *words;
    } entries[] = {
        {{0, 3}, false, "one of entries 0 to 255 was altered: hash stored "},
        {{1, 255}, false, "one of entries 256 to 511 was altered: hash stored "},
        {{2, 70}, false, "the first 600 entries are not those that were signed"}, /* 582: in no full subtree */
        {{0, 3}, true, "entry 3 is missing"},
        {{2, 87}, true, "entry 599 is missing"},
    };
    for (size_t i = 0; i < sizeof(entries) / sizeof(entries[0]); i++) {
        uint8_t key[] = {2, 'n', '3', 0, 0, 0, 0, 0, 0, entries[i].index[0], entries[i].index[1]};
        fresh();
        logs_edit(&s, STORE_MIRROR_ENTRIES, BYTES_OF(key), entries[i].remove, -1);
        refused(entries[i].words);
    }
    uint8_t node[] = {2, 'n', '3', 8, 0, 0, 0, 0, 0, 0, 0, 1};
    fresh();
    logs_edit(&s, STORE_MIRROR_NODES, BYTES_OF(node), false, 0);
    refused("one of entries 256 to 511 was altered");
    fresh();
    logs_edit(&s, STORE_MIRROR_NODES, BYTES_OF(node), true, 0);
    refused("node 1 of level 8 (entries 256 on) is missing");
    fresh();
    logs_edit(&s, STORE_MIRRORS, BYTES("n3", 2), true, 0);
    refused("entry 0 is stored, but not listed");
}

static size_t record_len(void)
{
    struct store_txn *t = NULL;
    struct bytes value;
    assert_int_equal(store_begin(s.store, false, &t, &s.err), 0);
    assert_int_equal(store_get(t, STORE_MIRRORS, BYTES("n3", 2), &value), 0);
    store_abort(t);
    return value.len;
}

/* Whichever bit of the record changes, or wherever it ends: nothing is believed. */
static void test_record_torn(void **state)
{
    (void)state;
    fresh();
    size_t len = record_len();
    for (size_t at = 0; at < len; at++) {
        logs_edit(&s, STORE_MIRRORS, BYTES("n3", 2), false, (long)at);
        refused("");
        logs_edit(&s, STORE_MIRRORS, BYTES("n3", 2), false, (long)at);
    }
    logs_hold(&s, &a, 600);
    for (size_t cut = 0; cut < len; cut += cut < 40 || cut + 40 > len ? 1 : 17) {
        struct store_txn *t = NULL;
        struct bytes value;
        uint8_t copy[4096];
        assert_true(len <= sizeof(copy));
        assert_int_equal(store_begin(s.store, true, &t, &s.err), 0);
        assert_int_equal(store_get(t, STORE_MIRRORS, BYTES("n3", 2), &value), 0);
        memcpy(copy, value.p, len);
        assert_int_equal(store_put(t, STORE_MIRRORS, BYTES("n3", 2), BYTES(copy, cut), false, &s.err), 0);
        assert_int_equal(store_commit(t, &s.err), 0);
        refused("the log's metadata was altered");
        assert_int_equal(store_begin(s.store, true, &t, &s.err), 0);
        assert_int_equal(store_put(t, STORE_MIRRORS, BYTES("n3", 2), BYTES(copy, len), false, &s.err), 0);
        assert_int_equal(store_commit(t, &s.err), 0);
    }
    logs_hold(&s, &a, 600);
}

static void test_torn_record_stores_nothing(void **state)
{
    (void)state;
    struct made_segment m;
    struct mirror_state held;
    enum gossip_result result;
    bool cosign = false;
    fresh();
    logs_edit(&s, STORE_MIRRORS, BYTES("n3", 2), false, 0);
    made_segment(&a, 600, 700, 700, &m);
    assert_int_equal(mirror_store(s.store, &m.segment, &a.key, NULL, true, NULL, &result, &held, &cosign, &s.err),
                     ERR_INTEGRITY);
    assert_non_null(strstr(s.err.text, "n3: "));
    assert_int_equal(mirror_cosign(s.store, bytes_str("n3"), NULL, &held, &cosign, &s.err), ERR_INTEGRITY);
    assert_false(cosign);
    made_segment_done(&m);
    assert_int_equal(logs_count(&s, STORE_MIRROR_ENTRIES), 600);
}

/* Who takes the mark of a fork away is found out. */
static void test_unmarked(void **state)
{
    (void)state;
    struct buf note_a, note_b, fork;
    bool is_new = false;
    fresh();
    made_note(&a, 50, &note_a);
    made_note(&b, 50, &note_b);
    const struct fork_side sides[2] = {{.note = buf_view(&note_a)}, {.note = buf_view(&note_b)}};
    buf_init(&fork, FORK_MAX);
    assert_int_equal(fork_make(bytes_str("n3"), &a.key, 0, &sides[0], &sides[1], &fork, &s.err), 0);
    assert_int_equal(forks_put(s.store, buf_view(&fork), &is_new, &s.err), 0);
    buf_done(&note_a);
    buf_done(&note_b);
    buf_done(&fork);
    assert_true(is_new);
    logs_hold(&s, &a, 600);
    logs_edit(&s, STORE_MIRRORS, BYTES("n3", 2), false, 8);
    refused("1 proofs of forks are stored, but the log's metadata lists 0");
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, logs_setup, logs_teardown)
    const struct CMUnitTest tests[] = {
        T(test_killed),
        T(test_any_write_fails),
        T(test_altered),
        T(test_record_torn),
        T(test_torn_record_stores_nothing),
        T(test_unmarked),
    };
    return cmocka_run_group_tests(tests, group_setup, logs_group_teardown);
}
