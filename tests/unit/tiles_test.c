/* tiles_test: export and check of logs of many sizes, and every kind of damage. */
#include "common/ledger/entry.h"
#include "common/ledger/tiles.h"
#include "tests/lib/scratch.h"
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

enum { MOST = 66000, PRUNE_AT = 65990, PRUNED = 257 * 256 }; /* entry 65990 says that it is pruned below 65792 */

static uint8_t (*nodes[20])[HASH_LEN]; /* level, index */
static uint8_t roots_of_size[MOST + 1][HASH_LEN];
static struct ed25519_key *secret_key;
static struct note_key key;
static char folder[64];

static struct bytes prune_entry(void)
{
    static uint8_t bytes[256];
    const uint8_t root[HASH_LEN] = {1};
    const struct msg_entry e = {.type = ENTRY_PRUNE,
                                .index = PRUNE_AT,
                                .time_ms = 1,
                                .root = BYTES_OF(root),
                                .size = PRUNE_AT,
                                .minimum = PRUNED};
    struct err err;
    struct buf b;
    buf_init(&b, sizeof(bytes));
    assert_int_equal(entry_make(&e, &b, &err), 0);
    size_t len = b.len;
    memcpy(bytes, b.p, len);
    buf_done(&b);
    return BYTES(bytes, len);
}

static struct bytes fake_entry(uint64_t index)
{
    static char text[32];
    if (index == PRUNE_AT)
        return prune_entry();
    return BYTES(text, (size_t)snprintf(text, sizeof(text), "entry number %" PRIu64, index));
}

static void keep_node(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    (void)arg;
    memcpy(nodes[level][index], hash, HASH_LEN);
}

static int read_node(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN])
{
    if (arg != NULL && ++*(unsigned *)arg == 300)
        return ERR_STORAGE;
    memcpy(ret, nodes[level][index], HASH_LEN);
    return 0;
}

static int read_entry(void *arg, uint64_t index, struct bytes *ret)
{
    (void)arg;
    *ret = fake_entry(index);
    return 0;
}

static int setup_all(void **state)
{
    (void)state;
    uint8_t public[ED25519_PUBLIC_LEN], leaf[HASH_LEN];
    struct merkle_range range;
    for (unsigned level = 0; level < 20; level++) {
        nodes[level] = calloc((MOST >> level) + 1u, HASH_LEN);
        if (nodes[level] == NULL)
            return -1;
    }
    merkle_range_init(&range);
    merkle_range_root(&range, roots_of_size[0]);
    for (uint64_t i = 0; i < MOST; i++) {
        merkle_leaf(fake_entry(i), leaf);
        merkle_range_append(&range, leaf, keep_node, NULL);
        merkle_range_root(&range, roots_of_size[i + 1]);
    }
    if (ed25519_key_new(&secret_key, NULL) != 0)
        return -1;
    ed25519_key_public(secret_key, public);
    return note_key_make("example.test/n1/log", public, &key);
}

static int teardown_all(void **state)
{
    (void)state;
    for (unsigned level = 0; level < 20; level++)
        free(nodes[level]);
    ed25519_key_free(secret_key);
    return 0;
}

static int setup(void **state)
{
    (void)state;
    scratch_pattern("tiles", folder, sizeof(folder));
    return mkdtemp(folder) != NULL ? 0 : -1;
}

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
    (void)st;
    (void)flag;
    (void)ftw;
    return remove(path);
}

static int teardown(void **state)
{
    (void)state;
    return nftw(folder, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

static int export_from(uint64_t minimum, uint64_t size, const uint8_t root[HASH_LEN], void *arg)
{
    struct checkpoint c = {.size = size};
    struct buf text, note;
    struct err err = {.code = 0};
    const struct tiles_source source = {read_node, read_entry, arg, minimum};
    strcpy(c.origin, key.name);
    memcpy(c.root, root, HASH_LEN);
    buf_init(&text, CHECKPOINT_MAX);
    buf_init(&note, CHECKPOINT_MAX);
    checkpoint_text(&c, &text);
    assert_int_equal(note_sign(buf_view(&text), key.name, secret_key, &note, &err), 0);
    int rc = tiles_write(folder, &source, size, buf_view(&note), &err);
    buf_done(&text);
    buf_done(&note);
    return rc;
}

static int export(uint64_t size, const uint8_t root[HASH_LEN], void *arg)
{
    return export_from(0, size, root, arg);
}

/* Counts the entries as long as the check visits them in order. */
static void count_entry(void *arg, const struct tiles_place *place, bool is_first)
{
    uint64_t *next = arg;
    *next += !is_first;
    assert_int_equal(place->range.size, *next);
}

static void test_paths(void **state)
{
    (void)state;
    static const struct {
        int level;
        uint64_t index;
        unsigned width;
        const char *path;
    } cases[] = {
        {0, 0, 256, "tile/0/000"},
        {-1, 7, 256, "tile/entries/007"},
        {1, 1234067, 256, "tile/1/x001/x234/067"},
        {-1, 1000, 3, "tile/entries/x001/000.p/3"},
        {7, UINT64_MAX, 255, "tile/7/x018/x446/x744/x073/x709/x551/615.p/255"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char path[TILES_PATH_MAX];
        tiles_path(cases[i].level, cases[i].index, cases[i].width, path);
        assert_string_equal(path, cases[i].path);
    }
}

static void test_sizes(void **state)
{
    (void)state;
    static const uint64_t sizes[] = {0, 1, 2, 255, 256, 257, 511, 512, 1000, 65535, 65536, 65537, MOST};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        struct tiles_report report;
        struct err err = {.code = 0};
        uint64_t seen = 0;
        assert_int_equal(export(sizes[i], roots_of_size[sizes[i]], NULL), 0); /* over the one before */
        if (tiles_resume(folder, &key, NULL, count_entry, &seen, &report, &err) != 0)
            fail_msg("%" PRIu64 ": %s", sizes[i], err.text);
        assert_int_equal(seen, sizes[i]);
        assert_int_equal(report.checkpoint.size, sizes[i]);
        assert_false(report.is_difference);
    }
}

static void expect_file(const char *name, long len)
{
    char path[256];
    struct stat st;
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    if (stat(path, &st) != 0 || st.st_size != len)
        fail_msg("%s", path);
}

static void test_layout(void **state)
{
    (void)state;
    assert_int_equal(export(65537, roots_of_size[65537], NULL), 0);
    expect_file("tile/0/000", 8192);
    expect_file("tile/0/255", 8192);
    expect_file("tile/0/256.p/1", 32);
    expect_file("tile/1/000", 8192);
    expect_file("tile/2/000.p/1", 32);
    expect_file("tile/entries/256.p/1", 2 + 18);
    expect_file("tile/entries/000", 10 * (2 + 14) + 90 * (2 + 15) + 156 * (2 + 16));
}

/* ---- damage */

static void flip(const char *name, long at)
{
    char path[256];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    FILE *f = fopen(path, "r+b");
    assert_non_null(f);
    assert_int_equal(fseek(f, at, SEEK_SET), 0);
    int c = fgetc(f);
    assert_int_equal(fseek(f, at, SEEK_SET), 0);
    fputc(c ^ 1, f);
    fclose(f);
}

static void damaged(int code, bool is_difference, unsigned level, uint64_t index, bool is_root, const char *words)
{
    struct tiles_report report;
    struct err err = {.code = 0};
    int rc = tiles_resume(folder, &key, NULL, NULL, NULL, &report, &err);
    if (rc != code || strstr(err.text, words) == NULL)
        fail_msg("%d: %s", rc, err.text);
    assert_int_equal(report.is_difference, is_difference);
    if (!is_difference)
        return;
    assert_int_equal(report.difference.level, level);
    assert_int_equal(report.difference.index, index);
    assert_int_equal(report.difference.is_root, is_root);
    assert_memory_not_equal(report.difference.stored, report.difference.recomputed, HASH_LEN);
    char hex[2 * HASH_LEN + 1];
    hex_encode(BYTES_OF(report.difference.stored), hex);
    assert_non_null(strstr(err.text, hex));
    hex_encode(BYTES_OF(report.difference.recomputed), hex);
    assert_non_null(strstr(err.text, hex));
}

static void test_flipped(void **state)
{
    (void)state;
    assert_int_equal(export(1000, roots_of_size[1000], NULL), 0);
    flip("tile/entries/000", 16 * 3 + 5); /* the text of entry 3 */
    damaged(ERR_INTEGRITY, true, 0, 3, false, "the leaf of entry 3 is");
    flip("tile/entries/000", 16 * 3 + 5);
    damaged(0, false, 0, 0, false, "");
    flip("tile/entries/003.p/232", 18 * 100 + 5);
    damaged(ERR_INTEGRITY, true, 0, 868, false, "the leaf of entry 868 is");
    flip("tile/entries/003.p/232", 18 * 100 + 5);
    flip("tile/0/001", 32 * 7);
    damaged(ERR_INTEGRITY, true, 0, 263, false, "the leaf of entry 263 is");
    flip("tile/0/001", 32 * 7);
    flip("tile/1/000.p/3", 32 * 2 + 31);
    damaged(ERR_INTEGRITY, true, 8, 2, false, "node 2 of level 8 is");
    flip("tile/1/000.p/3", 32 * 2 + 31);
    flip("tile/entries/002", 0); /* a length */
    damaged(ERR_INTEGRITY, true, 0, 512, false, "the leaf of entry 512 is");
    flip("tile/entries/002", 0);
    flip("checkpoint", 21);
    damaged(ERR_SIGNATURE, false, 0, 0, false, "");
    flip("checkpoint", 21);
    damaged(0, false, 0, 0, false, "");
}

static void test_whole_tree_forged(void **state)
{
    (void)state;
    assert_int_equal(export(700, roots_of_size[699], NULL), 0); /* tiles that agree with each other */
    damaged(ERR_INTEGRITY, true, 0, 700, true, "the root of 700 entries is");
}

static void change_length(const char *name, long len)
{
    char path[256];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    assert_int_equal(truncate(path, len), 0);
}

static void test_missing(void **state)
{
    (void)state;
    static const char *const names[] = {"checkpoint",     "tile/0/000",       "tile/0/001.p/44",
                                        "tile/1/000.p/1", "tile/entries/000", "tile/entries/001.p/44"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char path[256];
        assert_int_equal(export(300, roots_of_size[300], NULL), 0);
        (void)snprintf(path, sizeof(path), "%s/%s", folder, names[i]);
        assert_int_equal(unlink(path), 0);
        damaged(ERR_INTEGRITY, false, 0, 0, false, "is missing");
    }
    assert_int_equal(export(300, roots_of_size[300], NULL), 0);
    change_length("tile/0/001.p/44", 43 * 32);
    damaged(ERR_INTEGRITY, false, 0, 0, false, "instead of");
    assert_int_equal(export(300, roots_of_size[300], NULL), 0);
    change_length("tile/0/000", 257 * 32);
    damaged(ERR_INTEGRITY, false, 0, 0, false, "is longer than");
    assert_int_equal(export(300, roots_of_size[300], NULL), 0);
    change_length("tile/entries/001.p/44", 500);
    damaged(ERR_INTEGRITY, false, 0, 0, false, "is truncated in entry 283");
    change_length("tile/entries/001.p/44", 0);
    damaged(ERR_INTEGRITY, false, 0, 0, false, "is truncated in entry 256");
    assert_int_equal(export(300, roots_of_size[300], NULL), 0);
    change_length("tile/entries/001.p/44", 2000);
    damaged(ERR_INTEGRITY, false, 0, 0, false, "extra data after its entries");
    assert_int_equal(export(300, roots_of_size[300], NULL), 0);
    damaged(0, false, 0, 0, false, "");
}

static void remove_file(const char *name)
{
    char path[256];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    assert_int_equal(unlink(path), 0);
}

/* From entry `minimum` on; what stands for the rest is checked all the same. */
static void test_pruned(void **state)
{
    (void)state;
    static const uint64_t minimum[] = {PRUNED, 65536, 512, 256};
    for (size_t i = 0; i < 4; i++) { /* less and less is missing */
        struct tiles_report report;
        struct err err = {.code = 0};
        uint64_t seen = minimum[i];
        assert_int_equal(export_from(minimum[i], MOST, roots_of_size[MOST], NULL), 0);
        if (tiles_resume(folder, &key, NULL, count_entry, &seen, &report, &err) != 0)
            fail_msg("%s", err.text);
        assert_int_equal(seen, MOST);
        assert_int_equal(report.minimum, minimum[i]);
    }
    remove_file("tile/entries/002");
    damaged(ERR_INTEGRITY, false, 0, 0, false, "tile/entries/002 is missing");
}

static void test_pruned_damaged(void **state)
{
    (void)state;
    assert_int_equal(export_from(PRUNED, MOST, roots_of_size[MOST], NULL), 0);
    flip("tile/1/000", 32 * 200); /* below what is kept */
    damaged(ERR_INTEGRITY, true, 16, 0, false, "node 0 of level 16 is");
    flip("tile/1/000", 32 * 200);
    flip("tile/1/001.p/1", 0);
    damaged(ERR_INTEGRITY, true, 0, MOST, true, "the root of 66000 entries is");
    flip("tile/1/001.p/1", 0);
    damaged(0, false, 0, 0, false, "");
    remove_file("tile/entries/257.p/208");
    damaged(ERR_INTEGRITY, false, 0, 0, false, "is missing");
    assert_int_equal(export_from(512, 65000, roots_of_size[65000], NULL), 0); /* nothing says so */
    damaged(ERR_INTEGRITY, false, 0, 0, false, "no PRUNE entry records that this log begins at entry 512");
}

static void test_pruned_too_far(void **state)
{
    (void)state;
    assert_int_equal(export(MOST, roots_of_size[MOST], NULL), 0);
    for (unsigned i = 0; i < 257; i++) {
        char name[TILES_PATH_MAX];
        tiles_path(-1, i, 256, name);
        remove_file(name);
    }
    damaged(0, false, 0, 0, false, "");
    assert_int_equal(export_from(PRUNED - 256, 65990, roots_of_size[65990], NULL), 0);
    damaged(ERR_INTEGRITY, false, 0, 0, false, "begins at entry 65536");
}

static void test_source_fails(void **state)
{
    (void)state;
    unsigned reads = 0;
    assert_int_equal(export(300, roots_of_size[300], &reads), ERR_STORAGE);
    damaged(ERR_INTEGRITY, false, 0, 0, false, "checkpoint is missing"); /* half an export does not look whole */
}

static void test_a_huge_size_is_no_long_work(void **state)
{
    struct checkpoint c = {.size = UINT64_C(1) << 62};
    struct tiles_source nothing = {.minimum = 0};
    struct buf text, note;
    struct err err = {.code = 0};
    (void)state;
    memcpy(c.origin, key.name, sizeof(c.origin));
    buf_init(&text, CHECKPOINT_MAX);
    buf_init(&note, CHECKPOINT_MAX);
    checkpoint_text(&c, &text);
    assert_int_equal(note_sign(buf_view(&text), key.name, secret_key, &note, &err), 0);
    assert_int_equal(tiles_write(folder, &nothing, 0, buf_view(&note), &err), 0);
    alarm(20);
    damaged(ERR_INTEGRITY, false, 0, 0, false, "tile/1/000 is missing");
    alarm(0);
    buf_done(&text);
    buf_done(&note);
}

static int read_listed_entry(void *entries, uint64_t index, struct bytes *ret)
{
    *ret = buf_view(&((struct buf *)entries)[index]);
    return 0;
}

static int read_listed_leaf(void *entries, unsigned level, uint64_t index, uint8_t ret[HASH_LEN])
{
    assert_int_equal(level, 0);
    merkle_leaf(buf_view(&((struct buf *)entries)[index]), ret);
    return 0;
}

/* Exports and verifies a log of two entries, of which the second is dated before the first. */
static int verify_falling(struct msg_entry second)
{
    struct err err = {.code = 0};
    struct buf entries[2], text, note;
    struct merkle_range range;
    second.index = second.time_ms = 1;
    const struct msg_entry both[] = {{.type = ENTRY_START, .time_ms = 2}, second};
    merkle_range_init(&range);
    for (size_t i = 0; i < 2; i++) {
        uint8_t leaf[HASH_LEN];
        buf_init(&entries[i], ENTRY_MAX);
        assert_int_equal(entry_make(&both[i], &entries[i], &err), 0);
        merkle_leaf(buf_view(&entries[i]), leaf);
        merkle_range_append(&range, leaf, NULL, NULL);
    }

    struct checkpoint c = {.size = 2};
    strcpy(c.origin, key.name);
    merkle_range_root(&range, c.root);
    buf_init(&text, CHECKPOINT_MAX);
    buf_init(&note, CHECKPOINT_MAX);
    checkpoint_text(&c, &text);
    assert_int_equal(note_sign(buf_view(&text), key.name, secret_key, &note, &err), 0);
    const struct tiles_source source = {read_listed_leaf, read_listed_entry, entries, 0};
    assert_int_equal(tiles_write(folder, &source, 2, buf_view(&note), &err), 0);
    buf_done(&entries[0]);
    buf_done(&entries[1]);
    buf_done(&text);
    buf_done(&note);

    struct tiles_report report;
    return tiles_resume(folder, &key, NULL, NULL, NULL, &report, &err);
}

static void test_time_falls(void **state)
{
    (void)state;
    assert_int_equal(verify_falling((struct msg_entry){.type = ENTRY_START}), ERR_INTEGRITY);
}

static void test_time_falls_at_a_reset(void **state)
{
    (void)state;
    const uint8_t hash[HASH_LEN] = {1};
    assert_int_equal(
        verify_falling((struct msg_entry){.type = ENTRY_CLOCK, .count = 1, .document_hash = BYTES_OF(hash)}), 0);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_paths),
        T(test_sizes),
        T(test_layout),
        T(test_flipped),
        T(test_whole_tree_forged),
        T(test_missing),
        T(test_time_falls),
        T(test_time_falls_at_a_reset),
        T(test_source_fails),
        T(test_pruned),
        T(test_pruned_damaged),
        T(test_pruned_too_far),
        T(test_a_huge_size_is_no_long_work),
    };
    return cmocka_run_group_tests(tests, setup_all, teardown_all);
}
