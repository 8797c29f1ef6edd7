/* salts_test: salts are kept by entry, and erased by range, and nothing else is. */
#include "node/store/salts.h"
#include "node/store/store_rewrite.h"
#include "tests/lib/ledger_shorthand.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define COUNT 5000u
#define MAP (64u << 20)
#define MARK "a salt of entry "

static struct store *store;
static char folder[64];
static uint64_t free_bytes;

/* Stands before libc's own. */
int statvfs(const char *path, struct statvfs *ret)
{
    (void)path;
    *ret = (struct statvfs){.f_frsize = 1, .f_bavail = free_bytes};
    return 0;
}

static int setup(void **state)
{
    (void)state;
    struct err err;
    strcpy(folder, "/tmp/enfilade-salts-XXXXXX");
    assert_non_null(mkdtemp(folder));
    return store_open(folder, MAP, false, &store, &err);
}

static int teardown(void **state)
{
    (void)state;
    char path[80];
    store_close(store);
    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", folder, i == 0 ? "data.mdb" : "lock.mdb");
        (void)unlink(path);
    }
    return rmdir(folder);
}

static bool is_there(uint64_t index)
{
    struct store_txn *t = NULL;
    struct err err;
    uint8_t salt[SALT_LEN] = {0};
    assert_int_equal(store_begin(store, false, &t, &err), 0);
    int rc = salt_of_entry(t, index, salt);
    store_abort(t);
    assert_true(rc == 0 || rc == ERR_NOT_FOUND);
    assert_true(rc != 0 || (salt[0] == (uint8_t)index && salt[1] == (uint8_t)(index >> 8)));
    return rc == 0;
}

static void test_erase(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    struct err err;
    uint64_t count = 0;
    assert_int_equal(store_begin(store, true, &t, &err), 0);
    for (uint64_t i = 0; i < COUNT; i++) {
        uint8_t salt[SALT_LEN] = {(uint8_t)i, (uint8_t)(i >> 8)};
        assert_int_equal(salts_put(t, i, salt, &err), 0);
        if (i == 7)
            assert_int_equal(salts_put(t, i, salt, &err), ERR_INTEGRITY);
    }
    assert_int_equal(store_commit(t, &err), 0);
    assert_int_equal(salts_erase(store, 100, 100, &count, &err), 0);
    assert_int_equal(count, 0);
    assert_int_equal(salts_erase(store, 100, 101, &count, &err), 0);
    assert_int_equal(count, 1);
    assert_int_equal(salts_erase(store, 90, 3500, &count, &err), 0);
    assert_int_equal(count, 3500 - 90 - 1);
    for (uint64_t i = 0; i < COUNT; i++)
        assert_int_equal(is_there(i), i < 90 || i >= 3500);
    assert_int_equal(salts_erase(store, 0, UINT64_MAX, &count, &err), 0);
    assert_int_equal(count, 90 + COUNT - 3500);
    assert_false(is_there(0));
}

/* How many salts stand in the store's file, wherever. */
static size_t marks_in_file(void)
{
    static uint8_t data[MAP];
    char path[80];
    (void)snprintf(path, sizeof(path), "%s/data.mdb", folder);
    FILE *f = fopen(path, "rb");
    assert_non_null(f);
    size_t len = fread(data, 1, sizeof(data), f), count = 0;
    (void)fclose(f);
    for (const uint8_t *at = data; (at = memmem(at, len - (size_t)(at - data), MARK, strlen(MARK))) != NULL; at++)
        count++;
    return count;
}

/* As in a node: few salts at a time, and between them rows of other tables, in whose pages LMDB leaves what stood in
 * memory before. */
static void test_nothing_is_left(void **state)
{
    (void)state;
    static const uint8_t answer[2500] = {1};
    struct store_txn *t = NULL;
    struct err err;
    uint64_t count = 0;
    for (uint64_t i = 0; i < 2000; i += 20) {
        uint8_t key[8];
        assert_int_equal(store_begin(store, true, &t, &err), 0);
        for (uint64_t j = i; j < i + 20; j++) {
            uint8_t salt[SALT_LEN] = MARK;
            u64be_put(j, salt + SALT_LEN - 8);
            assert_int_equal(salts_put(t, j, salt, &err), 0);
        }
        u64be_put(i, key);
        assert_int_equal(store_put(t, STORE_GRANTS, BYTES_OF(key), BYTES_OF(answer), true, &err), 0);
        assert_int_equal(store_commit(t, &err), 0);
    }
    assert_int_equal(salts_erase(store, 0, 1990, &count, &err), 0);
    assert_true(marks_in_file() >= 1990);
    free_bytes = STORE_FREE_MIN; /* and nothing for the file */
    assert_int_equal(store_rewrite(store, folder, MAP, &err), ERR_STORAGE);
    assert_non_null(strstr(err.text, "free some space and run the command again"));
    free_bytes += MAP;
    assert_int_equal(store_rewrite(store, folder, MAP, &err), 0);
    assert_int_equal(marks_in_file(), 10);
    store_close(store);
    assert_int_equal(store_open(folder, MAP, false, &store, &err), 0);
    assert_int_equal(store_begin(store, false, &t, &err), 0);
    assert_int_equal(store_count(t, STORE_SALTS, &count), 0);
    assert_int_equal(count, 10);
    assert_int_equal(store_count(t, STORE_GRANTS, &count), 0);
    assert_int_equal(count, 100);
    store_abort(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_erase, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nothing_is_left, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
