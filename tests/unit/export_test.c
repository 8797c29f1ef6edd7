/* export_test: a node's ledger as tiles: whole, pruned (also meanwhile), and back from a snapshot, of which not all can
 * be had; and what opens it, into a pipe that nobody reads. */
#include "common/ledger/tiles.h"
#include "node/ledger/mirror.h"
#include "node/operator/export.h"
#include "node/store/salts.h"
#include "tests/lib/log_world.h"
#include "tests/lib/scratch.h"
#include <ftw.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define MAP (64u << 20)
#define ENTRIES 700u /* and a PRUNE entry */

static struct world w;
static struct segment_out kept; /* what a mirror would give of the log */
static char state[64], folder[80];
static struct err err;

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
    (void)st;
    (void)flag;
    (void)ftw;
    return remove(path);
}

static int setup(void **unused)
{
    (void)unused;
    scratch_pattern("export", state, sizeof(state));
    assert_non_null(mkdtemp(state));
    (void)snprintf(folder, sizeof(folder), "%s/out", state);
    world_folder(&w);
    assert_int_equal(world_open(&w, MAP), 0);
    return 0;
}

static int teardown(void **unused)
{
    (void)unused;
    world_remove(&w);
    return nftw(state, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

/* Of the stopped node whose store is the world's. */
static int export(void)
{
    struct node_config config = {.state = state};
    char link[80];
    (void)snprintf(link, sizeof(link), "%s/store", state);
    (void)unlink(link);
    assert_int_equal(symlink(w.folder, link), 0);
    (void)nftw(folder, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    err = (struct err){.code = 0};
    return export_run(&config, folder, CHECKPOINT_SET_BEST, &err);
}

static void expect_export(uint64_t size, uint64_t minimum)
{
    struct tiles_report *r = calloc(1, sizeof(*r));
    assert_non_null(r);
    if (export() != 0 || tiles_resume(folder, &w.key, NULL, NULL, NULL, r, &err) != 0)
        fail_msg("%s", err.text);
    assert_int_equal(r->checkpoint.size, size);
    assert_int_equal(r->minimum, minimum);
    free(r);
}

static void append_prune(uint64_t minimum)
{
    struct visit_entry v;
    size_t done = 0;
    uint8_t root[HASH_LEN];
    uint64_t size = 0;
    node_log_head(w.log, &size, root);
    world_entry(&w, &v, 0, &done);
    v.append.entry = (struct msg_entry){.type = ENTRY_PRUNE, .root = BYTES_OF(root), .size = size, .minimum = minimum};
    assert_int_equal(node_log_append(w.log, &v.append), 0);
    world_until_count(&w, &done, 1);
    assert_int_equal(v.err.code, 0);
    world_entry_done(&v);
}

/* A stopped node writes its newest checkpoint. */
static void restart(void)
{
    world_close(&w);
    assert_int_equal(world_open(&w, MAP), 0);
}

static void make_pruned(uint64_t minimum)
{
    world_append(&w, 0, ENTRIES, ENTRIES);
    append_prune(minimum);
    restart();
    if (mirror_prune(w.store, BYTES_NONE, minimum, &err) != 0)
        fail_msg("%s", err.text);
}

static void on_restored(void *arg, const struct err *e)
{
    if (e != NULL)
        fail_msg("%s", e->text);
    *(bool *)arg = true;
}

/* The disk is lost; what a mirror keeps comes back. */
static void lose_disk(void)
{
    bool restored = false;
    if (segment_read(w.store, BYTES_NONE, 0, 0, &kept, &err) != 0)
        fail_msg("%s", err.text);
    world_close(&w);
    world_remove(&w);
    world_folder(&w);
    w.closed = true;
    assert_int_equal(world_open(&w, MAP), 0);
    assert_int_equal(node_log_restore(w.log, &kept.message.segment, on_restored, &restored), 0);
    world_until(&w, &restored);
    assert_int_equal(world_head_size(&w), ENTRIES + 1);
    segment_done(&kept);
}

static void test_whole(void **unused)
{
    (void)unused;
    world_append(&w, 0, ENTRIES, ENTRIES);
    world_close(&w);
    expect_export(ENTRIES, 0);
}

static void test_pruned(void **unused)
{
    (void)unused;
    make_pruned(512);
    world_close(&w);
    expect_export(ENTRIES + 1, 512);
}

/* One tile's hash is all that the snapshot has to bring of it. */
static void test_back_whole(void **unused)
{
    (void)unused;
    make_pruned(256);
    lose_disk();
    world_close(&w);
    expect_export(ENTRIES + 1, 256);
}

/* Of two tiles a snapshot brings their parent: this is no damage, and said. */
static void test_back_without_upper_tiles(void **unused)
{
    (void)unused;
    struct stat st;
    make_pruned(512);
    lose_disk();
    world_close(&w);
    assert_int_equal(export(), ERR_NOT_FOUND);
    assert_non_null(strstr(err.text, "restored from a mirror's snapshot"));
    assert_int_equal(stat(folder, &st), -1); /* nothing was begun */
}

/* One hash that is missing is damage. */
static void test_damaged(void **unused)
{
    (void)unused;
    const uint8_t key[9] = {8, 0, 0, 0, 0, 0, 0, 0, 1};
    struct store_txn *t = NULL;
    make_pruned(512);
    assert_int_equal(store_begin(w.store, true, &t, &err), 0);
    assert_int_equal(store_delete(t, STORE_NODES, BYTES_OF(key)), 0);
    assert_int_equal(store_commit(t, &err), 0);
    world_close(&w);
    assert_int_equal(export(), ERR_INTEGRITY);
    assert_non_null(strstr(err.text, "node 1 of level 8"));
}

/* ---- what happens meanwhile */

static uint64_t prune_at; /* the entry at whose export another process prunes; 0: none */

static void prune_elsewhere(void)
{
    int status = -1;
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        struct store *mine = NULL;
        _exit(store_open(w.folder, MAP, false, &mine, &err) != 0 || mirror_prune(mine, BYTES_NONE, 512, &err) != 0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

int __real_tree_entry(struct store_txn *txn, uint64_t index, struct bytes *ret_view);
int __wrap_tree_entry(struct store_txn *txn, uint64_t index, struct bytes *ret_view);
int __wrap_tree_entry(struct store_txn *txn, uint64_t index, struct bytes *ret_view)
{
    int rc = __real_tree_entry(txn, index, ret_view);
    if (prune_at > 0 && index == prune_at) {
        prune_at = 0;
        prune_elsewhere();
    }
    return rc;
}

static void test_pruned_meanwhile(void **unused)
{
    (void)unused;
    world_append(&w, 0, ENTRIES, ENTRIES);
    append_prune(512);
    restart();
    world_close(&w);
    prune_at = 300;
    expect_export(ENTRIES + 1, 512);
    assert_int_equal(prune_at, 0);
}

/* `export-salts | less`, left open: the node writes on, and what it frees is used again. */
static void test_left_open(void **unused)
{
    (void)unused;
    static const uint8_t salt[SALT_LEN], big[1u << 20];
    enum { SALTS = 3000 };
    struct store_txn *t = NULL;
    int p[2], waiting = 0;
    world_close(&w);
    assert_int_equal(store_open(w.folder, MAP, false, &w.store, &err), 0);
    assert_int_equal(store_begin(w.store, true, &t, &err), 0);
    for (uint64_t i = 0; i < SALTS; i++)
        assert_int_equal(salts_put(t, i, salt, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
    assert_int_equal(pipe(p), 0);
    (void)fflush(stdout);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        struct node_config config = {.state = state};
        char link[80];
        (void)alarm(60);
        (void)close(p[0]);
        (void)snprintf(link, sizeof(link), "%s/store", state);
        _exit(symlink(w.folder, link) != 0 || dup2(p[1], STDOUT_FILENO) < 0 || export_salts(&config, &err) != 0);
    }
    (void)close(p[1]);
    for (int before = -1; waiting != before || waiting == 0; (void)poll(NULL, 0, 20)) { /* the pipe is full */
        before = waiting;
        assert_int_equal(ioctl(p[0], FIONREAD, &waiting), 0);
    }
    for (int i = 0; i < 100; i++) { /* more than there is */
        assert_int_equal(store_begin(w.store, true, &t, &err), 0);
        if (store_put(t, STORE_META, bytes_str("a"), BYTES_OF(big), false, &err) != 0)
            fail_msg("%s", err.text);
        assert_int_equal(store_commit(t, &err), 0);
    }
    unsigned lines = 0;
    int status = -1;
    char piece[4096];
    for (ssize_t n; (n = read(p[0], piece, sizeof(piece))) > 0;)
        for (ssize_t i = 0; i < n; i++)
            lines += piece[i] == '\n';
    assert_int_equal(lines, SALTS);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    (void)close(p[0]);
    store_close(w.store);
    w.store = NULL;
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_whole),   T(test_pruned),           T(test_back_whole), T(test_back_without_upper_tiles),
        T(test_damaged), T(test_pruned_meanwhile), T(test_left_open)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
