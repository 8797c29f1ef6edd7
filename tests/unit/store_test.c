/* store_test: the folder, tables, transactions inside transactions, limits. */
#include "node/store/store.h"
#include <dirent.h>
#include <linux/magic.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define MAP (1u << 20)
#define K(text) BYTES(text, strlen(text))

static char folder[64], inside[80];
static struct store *s;
static struct err err;
static uint64_t free_bytes;
static uint32_t file_system;

/* These stand before libc's own. */
int fstatfs(int fd, struct statfs *ret)
{
    (void)fd;
    *ret = (struct statfs){.f_type = file_system};
    return 0;
}

int fstatvfs(int fd, struct statvfs *ret)
{
    (void)fd;
    *ret = (struct statvfs){.f_frsize = 1, .f_bavail = free_bytes};
    return 0;
}

static int setup(void **state)
{
    (void)state;
    free_bytes = STORE_FREE_MIN;
    file_system = EXT4_SUPER_MAGIC;
    strcpy(folder, "/tmp/enfilade-store-XXXXXX");
    if (mkdtemp(folder) == NULL)
        return -1;
    (void)snprintf(inside, sizeof(inside), "%s/store", folder);
    return store_open(inside, MAP, false, &s, &err);
}

static void empty(const char *path)
{
    char file[512];
    DIR *d = opendir(path);
    for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
        (void)snprintf(file, sizeof(file), "%s/%s", path, e->d_name);
        (void)unlink(file);
    }
    if (d != NULL)
        closedir(d);
    (void)rmdir(path);
}

static int teardown(void **state)
{
    (void)state;
    store_close(s);
    empty(inside);
    return rmdir(folder);
}

static struct store_txn *begin(bool write)
{
    struct store_txn *t = NULL;
    if (store_begin(s, write, &t, &err) != 0)
        fail_msg("%s", err.text);
    return t;
}

static void put(struct store_txn *t, const char *key, const char *value)
{
    if (store_put(t, STORE_META, K(key), K(value), false, &err) != 0)
        fail_msg("%s", err.text);
}

static void expect(struct store_txn *t, const char *key, const char *value)
{
    struct bytes v = BYTES_NONE;
    int rc = store_get(t, STORE_META, K(key), &v);
    assert_int_equal(rc, value != NULL ? 0 : ERR_NOT_FOUND);
    if (value != NULL)
        assert_true(bytes_is(v, value));
}

static void test_commit_and_abort(void **state)
{
    (void)state;
    struct store_txn *t = begin(true);
    put(t, "a", "1");
    expect(t, "a", "1");
    store_abort(t);
    t = begin(true);
    expect(t, "a", NULL);
    put(t, "a", "2");
    put(t, "b", "3");
    assert_int_equal(store_delete(t, STORE_META, K("b")), 0);
    assert_int_equal(store_delete(t, STORE_META, K("b")), ERR_NOT_FOUND);
    assert_int_equal(store_commit(t, &err), 0);
    store_close(s);
    assert_int_equal(store_open(inside, MAP, true, &s, &err), 0);
    t = begin(false);
    expect(t, "a", "2");
    expect(t, "b", NULL);
    expect(t, "", NULL);
    store_abort(t);
    store_abort(NULL);
    assert_int_not_equal(store_begin(s, true, &t, &err), 0); /* read only */
    store_close(NULL);
}

static void test_only_new(void **state)
{
    (void)state;
    struct store_txn *t = begin(true);
    assert_int_equal(store_put(t, STORE_META, K("a"), K("1"), true, &err), 0);
    assert_int_equal(store_put(t, STORE_META, K("a"), K("2"), true, &err), ERR_INTEGRITY);
    assert_non_null(strstr(err.text, "table meta"));
    expect(t, "a", "1");
    assert_int_equal(store_put(t, STORE_GRANTS, K("a"), K("3"), true, &err), 0); /* tables are apart */
    put(t, "a", "4");
    assert_int_equal(store_commit(t, &err), 0);
}

struct seen {
    char keys[64];
    size_t most;
};

static bool on_pair(void *arg, struct bytes key, struct bytes value)
{
    struct seen *seen = arg;
    strncat(seen->keys, (const char *)key.p, key.len);
    assert_int_equal(value.len, 1);
    return strlen(seen->keys) < seen->most;
}

static void test_order(void **state)
{
    (void)state;
    struct store_txn *t = begin(true);
    struct bytes key, value;
    uint64_t count = 7;
    assert_int_equal(store_last(t, STORE_META, &key, &value), ERR_NOT_FOUND);
    assert_int_equal(store_count(t, STORE_META, &count), 0);
    assert_int_equal(count, 0);
    struct seen nothing = {.most = 9};
    assert_int_equal(store_scan(t, STORE_META, BYTES_NONE, on_pair, &nothing), 0);
    put(t, "c", "3");
    put(t, "a", "1");
    put(t, "d", "4");
    put(t, "b", "2");
    const struct {
        const char *from, *keys;
        size_t most;
    } cases[] = {{"", "abcd", 9}, {"b", "bcd", 9}, {"bb", "cd", 9}, {"e", "", 9}, {"", "ab", 2}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct seen seen = {.most = cases[i].most};
        assert_int_equal(store_scan(t, STORE_META, K(cases[i].from), on_pair, &seen), 0);
        assert_string_equal(seen.keys, cases[i].keys);
    }
    assert_int_equal(store_last(t, STORE_META, &key, &value), 0);
    assert_true(bytes_is(key, "d") && bytes_is(value, "4"));
    assert_int_equal(store_count(t, STORE_META, &count), 0);
    assert_int_equal(count, 4);
    store_abort(t);
}

/* Authors' entries are spread: who asks for all of them gets all, each author's in order. */
static void test_authors(void **state)
{
    (void)state;
    static const char *const keys[] = {"\2n1a", "\2n1b", "\2n2a", "\2n2b", "\3n34a"};
    struct store_txn *t = begin(true);
    uint64_t count = 0;
    for (size_t i = 5; i-- > 0;)
        assert_int_equal(store_put(t, STORE_MIRROR_ENTRIES, K(keys[i]), K("1"), true, &err), 0);
    assert_int_equal(store_count(t, STORE_MIRROR_ENTRIES, &count), 0);
    assert_int_equal(count, 5);
    for (size_t most = 1; most <= 21; most++) { /* characters, after which the visitor has enough */
        struct seen seen = {.most = most};
        assert_int_equal(store_scan(t, STORE_MIRROR_ENTRIES, BYTES_NONE, on_pair, &seen), 0);
        assert_in_range(strlen(seen.keys), most, most + 4);
        for (size_t i = 0; i < 5 && most == 21; i++)
            assert_non_null(strstr(seen.keys, keys[i]));
    }
    struct seen seen = {.most = 8};
    assert_int_equal(store_scan(t, STORE_MIRROR_ENTRIES, K("\2n2"), on_pair, &seen), 0);
    assert_string_equal(seen.keys, "\2n2a\2n2b");
    store_abort(t);
}

static void test_nested(void **state)
{
    (void)state;
    struct store_txn *t = begin(true), *inner = NULL;
    put(t, "a", "1");
    assert_int_equal(store_begin_nested(t, &inner, &err), 0);
    put(inner, "a", "2");
    put(inner, "b", "2");
    store_abort(inner);
    expect(t, "a", "1");
    expect(t, "b", NULL);
    assert_int_equal(store_begin_nested(t, &inner, &err), 0);
    expect(inner, "a", "1");
    put(inner, "c", "3");
    assert_int_equal(store_commit(inner, &err), 0);
    assert_false(store_is_dead(t));
    assert_int_equal(store_commit(t, &err), 0);
    t = begin(false);
    expect(t, "a", "1");
    expect(t, "b", NULL);
    expect(t, "c", "3");
    assert_int_not_equal(store_begin_nested(t, &inner, &err), 0);
    store_abort(t);
}

/* Zeroes the pages of the closed store that have these bytes; NULL: all but the two that LMDB begins with. */
static void damage(const char *what)
{
    char file[96];
    uint8_t page[4096], zero[4096] = {0};
    (void)snprintf(file, sizeof(file), "%s/data.mdb", inside);
    FILE *f = fopen(file, "r+");
    assert_non_null(f);
    for (long at = 2 * (long)sizeof(page); fseek(f, at, SEEK_SET) == 0 && fread(page, sizeof(page), 1, f) == 1;
         at += (long)sizeof(page))
        if (what == NULL || memmem(page, sizeof(page), what, strlen(what)) != NULL) {
            assert_int_equal(fseek(f, at, SEEK_SET), 0);
            assert_int_equal(fwrite(zero, sizeof(zero), 1, f), 1);
        }
    assert_int_equal(fclose(f), 0);
}

static void test_damage(void **state)
{
    (void)state;
    struct bytes v;
    struct store_txn *t = begin(true);
    assert_int_equal(store_put(t, STORE_SALTS, K("a"), K("needle"), true, &err), 0);
    assert_int_equal(store_commit(t, &err), 0);
    store_close(s);
    damage("needle");
    assert_int_equal(store_open(inside, MAP, false, &s, &err), 0);
    t = begin(false);
    assert_int_equal(store_get(t, STORE_GRANTS, K("a"), &v), ERR_NOT_FOUND);
    assert_int_equal(store_damage(s, &err), 0);
    assert_int_equal(store_get(t, STORE_SALTS, K("a"), &v), ERR_STORAGE);
    store_abort(t);
    assert_int_equal(store_damage(s, &err), ERR_INTEGRITY);
    assert_non_null(strstr(err.text, inside));
    store_close(s);
    s = NULL;
    damage(NULL);
    assert_int_equal(store_open(inside, MAP, false, &s, &err), ERR_INTEGRITY);
    assert_non_null(strstr(err.text, "Move this directory away"));
}

static int fill(struct store_txn *t, unsigned count)
{
    static uint8_t big[4096];
    int rc = 0;
    for (unsigned i = 0; rc == 0 && i < count; i++) {
        uint8_t key[2] = {(uint8_t)(i >> 8), (uint8_t)i};
        rc = store_put(t, STORE_SALTS, BYTES_OF(key), BYTES_OF(big), true, &err);
    }
    return rc;
}

static void test_map_full_ends_the_transaction(void **state)
{
    (void)state;
    struct bytes value;
    uint64_t count;
    struct store_txn *t = begin(true), *inner = NULL;
    put(t, "a", "1");
    assert_int_equal(store_commit(t, &err), 0);
    t = begin(true);
    put(t, "b", "2");
    assert_int_equal(store_begin_nested(t, &inner, &err), 0);
    assert_int_equal(fill(inner, 1000), ERR_STORAGE);
    assert_non_null(strstr(err.text, "1 MiB are full; raise store_gib"));
    assert_true(store_is_dead(inner));
    store_abort(inner);
    assert_true(store_is_dead(t));
    assert_int_equal(store_get(t, STORE_META, K("a"), &value), ERR_STORAGE);
    assert_int_equal(store_put(t, STORE_META, K("c"), K("3"), false, &err), ERR_STORAGE);
    assert_int_equal(store_delete(t, STORE_META, K("a")), ERR_STORAGE);
    assert_int_equal(store_count(t, STORE_META, &count), ERR_STORAGE);
    assert_int_equal(store_begin_nested(t, &inner, &err), ERR_STORAGE);
    assert_int_equal(store_commit(t, &err), ERR_STORAGE);
    t = begin(true);
    expect(t, "a", "1");
    expect(t, "b", NULL);
    put(t, "b", "3");
    assert_int_equal(store_commit(t, &err), 0);
}

/* 256 pages; each of these rows takes two, and a 64th of one. */
static void test_reserve(void **state)
{
    (void)state;
    struct store_txn *t = begin(true);
    assert_int_equal(fill(t, 100), 0);
    assert_int_equal(store_check_reserve(t, &err), ERR_STORAGE);
    assert_non_null(strstr(err.text, "free some space")); /* the disk has a reserve too */
    free_bytes = 2 * STORE_FREE_MIN;
    assert_int_equal(store_commit(t, &err), 0);
    t = begin(true);
    assert_int_equal(store_check_reserve(t, &err), 0);
    for (uint8_t i = 0; i < 15; i++) {
        uint8_t key[2] = {1, i};
        static uint8_t big[4096];
        assert_int_equal(store_put(t, STORE_SALTS, BYTES_OF(key), BYTES_OF(big), true, &err), 0);
    }
    assert_int_equal(store_commit(t, &err), 0);
    t = begin(true);
    assert_int_equal(store_check_reserve(t, &err), ERR_STORAGE);
    assert_non_null(strstr(err.text, "the last eighth of 1 MiB is reserved for this node's own log; raise store_gib"));
    assert_null(strstr(err.text, "stop process"));
    put(t, "a", "1"); /* all else goes on */
    for (uint8_t i = 0; i < 15; i++) {
        uint8_t key[2] = {1, i};
        assert_int_equal(store_delete(t, STORE_SALTS, BYTES_OF(key)), 0);
    }
    assert_int_equal(store_commit(t, &err), 0);
    t = begin(true);
    assert_int_equal(store_check_reserve(t, &err), 0); /* what was removed is free again */
    store_abort(t);
}

/* Another process reads the store as it is now, and does not end. */
static pid_t start_reader(void)
{
    int p[2];
    char byte = 0;
    assert_int_equal(pipe(p), 0);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        (void)alarm(60); /* if the test fails */
        struct store *mine = NULL;
        struct store_txn *t = NULL;
        struct bytes value;
        if (store_open(inside, MAP, true, &mine, &err) == 0 && store_begin(mine, false, &t, &err) == 0 &&
            store_get(t, STORE_META, K("a"), &value) == 0 && write(p[1], "r", 1) == 1)
            for (;;)
                (void)pause();
        _exit(1);
    }
    assert_int_equal(close(p[1]), 0);
    assert_int_equal(read(p[0], &byte, 1), 1);
    assert_int_equal(close(p[0]), 0);
    return pid;
}

static void end_reader(pid_t pid)
{
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

/* The same rows again and again, 32 KiB in one transaction: how many of them until others' logs may not grow. */
static int write_on(int most)
{
    static uint8_t big[8192];
    for (int i = 0; i < most; i++) {
        struct store_txn *t = begin(true);
        int rc = store_check_reserve(t, &err);
        for (uint8_t row = 0; row < 4 && rc == 0; row++)
            rc = store_put(t, STORE_META, BYTES(&row, 1), BYTES_OF(big), false, &err);
        if (rc != 0) {
            store_abort(t);
            return i;
        }
        assert_int_equal(store_commit(t, &err), 0);
    }
    return most;
}

static void begin_reading(void)
{
    free_bytes = 2 * STORE_FREE_MIN;
    struct store_txn *t = begin(true);
    put(t, "a", "1");
    assert_int_equal(store_commit(t, &err), 0);
}

static void test_dead_reader(void **state)
{
    (void)state;
    begin_reading();
    end_reader(start_reader());
    assert_int_equal(write_on(500), 500); /* sixteen times what there is */
}

/* A reader that lives keeps what is freed from being used again: that is not free, and the reader is named. */
static void test_live_reader(void **state)
{
    (void)state;
    static uint8_t half[MAP / 2];
    char who[64];
    begin_reading();
    pid_t pid = start_reader();
    assert_in_range(write_on(500), 15, 30);
    (void)snprintf(who, sizeof(who), "or stop process %d, whose open read transaction", (int)pid);
    assert_non_null(strstr(err.text, who));
    struct store_txn *t = begin(true); /* the reserve is really there */
    assert_int_equal(fill(t, 4), 0);
    assert_int_equal(store_commit(t, &err), 0);
    t = begin(true);
    assert_int_equal(store_put(t, STORE_GRANTS, K("a"), BYTES_OF(half), true, &err), ERR_STORAGE);
    assert_non_null(strstr(err.text, who));
    store_abort(t);
    end_reader(pid);
    assert_int_equal(write_on(500), 500);
}

static void test_free_space(void **state)
{
    (void)state;
    struct store_txn *t = NULL;
    free_bytes = STORE_FREE_MIN - 1;
    assert_int_equal(store_begin(s, true, &t, &err), ERR_STORAGE);
    assert_non_null(strstr(err.text, "free some space"));
    t = begin(false); /* reading goes on */
    store_abort(t);
}

static void test_folder(void **state)
{
    (void)state;
    struct store *second = NULL;
    struct stat st;
    assert_int_equal(stat(inside, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0700);
    assert_int_equal(store_open(inside, MAP, false, &second, &err), ERR_STORAGE);
    assert_non_null(strstr(err.text, "another process is writing"));
    store_close(s);
    const mode_t open_to_others[] = {0710, 0701, 0750, 0755, 0777};
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(chmod(inside, open_to_others[i]), 0);
        assert_int_equal(store_open(inside, MAP, false, &s, &err), ERR_STORAGE);
        assert_non_null(strstr(err.text, "chmod 0700"));
        assert_int_equal(store_open(inside, MAP, true, &s, &err), ERR_STORAGE);
    }
    assert_int_equal(chmod(inside, 0700), 0);
    if (geteuid() == 0) {
        assert_int_equal(chown(inside, 12345, 12345), 0);
        assert_int_equal(store_open(inside, MAP, false, &s, &err), ERR_STORAGE);
        assert_non_null(strstr(err.text, "belongs to uid 12345"));
        assert_int_equal(chown(inside, 0, 0), 0);
    }
    assert_int_equal(store_open("/nonexistent/store", MAP, false, &s, &err), ERR_STORAGE);
    assert_int_equal(store_open("/nonexistent", MAP, true, &s, &err), ERR_STORAGE);
    assert_int_equal(store_open(inside, MAP, false, &s, &err), 0);
}

static void test_network_file_system(void **state)
{
    (void)state;
    struct stat st;
    store_close(s);
    s = NULL;
    file_system = NFS_SUPER_MAGIC;
    assert_int_equal(store_open(inside, MAP, false, &s, &err), 0); /* what is there goes on */
    store_close(s);
    s = NULL;
    empty(inside);
    assert_int_equal(store_open(inside, MAP, false, &s, &err), ERR_STORAGE);
    assert_non_null(strstr(err.text, "(NFS)"));
    assert_non_null(strstr(err.text, "local disk"));
    assert_int_equal(stat(inside, &st), -1);
    file_system = FUSE_SUPER_MAGIC; /* may be a local disk */
    assert_int_equal(store_open(inside, MAP, false, &s, &err), 0);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_authors),
        T(test_commit_and_abort),
        T(test_only_new),
        T(test_order),
        T(test_nested),
        T(test_damage),
        T(test_free_space),
        T(test_map_full_ends_the_transaction),
        T(test_folder),
        T(test_reserve),
        T(test_dead_reader),
        T(test_live_reader),
        T(test_network_file_system),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
