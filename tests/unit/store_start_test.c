/* store_start_test: a start on a store that is older, newer or damaged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/yaml.h"
#include "node/release/grant.h"
#include "node/store/store_crash.h"
#include "node/store/store_migrate.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define MAP (16u << 20)
#define GRANTS (2 * GRANT_SWEEP_LOOK + 10)
#define CHAIN_END_MS 86400000u
#define PAGE 4096u

static char folder[64], data[96];
static struct buf original; /* the file of a store of version 1 */
static struct store *s;
static struct err err;
static unsigned kill_at; /* the process is killed at its n-th write or sync; 0: never */

static void count_down(void)
{
    if (kill_at > 0 && --kill_at == 0)
        (void)raise(SIGKILL);
}

/* These stand before libc's own. */
ssize_t pwrite(int fd, const void *p, size_t len, off_t at)
{
    count_down();
    return syscall(SYS_pwrite64, fd, p, len, at);
}

int fdatasync(int fd)
{
    (void)fd;
    count_down();
    return 0;
}

static struct store_txn *open_and_begin(bool write)
{
    struct store_txn *t = NULL;
    assert_int_equal(store_open(folder, MAP, !write, &s, &err), 0);
    assert_int_equal(store_begin(s, write, &t, &err), 0);
    return t;
}

static void commit_and_close(struct store_txn *t)
{
    assert_int_equal(store_commit(t, &err), 0);
    store_close(s);
}

static void put_file(struct bytes content)
{
    FILE *f = fopen(data, "w");
    assert_int_equal(fwrite(content.p, 1, content.len, f), content.len);
    assert_int_equal(fclose(f), 0);
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof(folder), "/tmp/enfilade-start-XXXXXX");
    (void)snprintf(data, sizeof(data), "%s/data.mdb", mkdtemp(folder));
    struct store_txn *t = open_and_begin(true);
    for (unsigned i = 0; i < GRANTS; i++) {
        const struct message link = {.type = MESSAGE_LINK_BODY, .link_body.issued_ms = 1 + i};
        uint8_t key[GRANT_KEY_LEN] = {0};
        struct buf body;
        buf_init(&body, 64);
        u64be_put(i, key);
        assert_int_equal(message_pack(&link, &body, &err), 0);
        const struct grant g = {
            .not_after_ms = CHAIN_END_MS, .reissues = 1, .link_body = buf_view(&body), .answer = bytes_str("answer")};
        assert_int_equal(grant_create(t, key, &g, &err), 0);
        buf_done(&body);
    }
    commit_and_close(t);
    return file_read(data, MAP, &original, &err);
}

static int teardown(void **state)
{
    (void)state;
    buf_done(&original);
    (void)unlink(data);
    (void)snprintf(data, sizeof(data), "%s/lock.mdb", folder);
    (void)unlink(data);
    return rmdir(folder);
}

/* The real migration, and a row for each batch: one that is done twice fails. */
static int shorten_once(struct store_txn *t, struct bytes from, struct buf *ret_next, struct err *why)
{
    TRY(store_put(t, STORE_SALTS, from.len > 0 ? from : bytes_str("first"), bytes_str("done"), true, why));
    return grant_shorten(t, from, ret_next, why);
}

static int start(void)
{
    static const store_batch migrations[] = {shorten_once};
    TRY(store_open(folder, MAP, false, &s, &err));
    int rc = store_migrate(s, migrations, &err);
    if (store_damage(s, &err) != 0)
        rc = err.code;
    store_close(s);
    return rc;
}

/* As the node would run it. Returns the wait status; said: its stderr. */
static int in_child(int (*run)(void), unsigned killed_at, char said[ERR_TEXT_MAX])
{
    int status = 0, ends[2];
    assert_int_equal(pipe(ends), 0);
    pid_t pid = fork();
    if (pid == 0) {
        (void)dup2(ends[1], STDERR_FILENO);
        (void)signal(SIGSEGV, SIG_DFL); /* cmocka's */
        (void)signal(SIGBUS, SIG_DFL);
        store_crash_install(folder);
        kill_at = killed_at;
        alarm(60);
        _exit((int)err_exit(run()));
    }
    (void)close(ends[1]);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    memset(said, 0, ERR_TEXT_MAX);
    (void)!read(ends[0], said, ERR_TEXT_MAX - 1);
    (void)close(ends[0]);
    return status;
}

static void expect_migrated(void)
{
    struct store_txn *t = open_and_begin(false);
    assert_int_equal(store_version(s), STORE_VERSION);
    for (unsigned i = 0; i < GRANTS; i++) {
        uint8_t key[GRANT_KEY_LEN] = {0};
        struct message *owner = NULL;
        struct grant g;
        u64be_put(i, key);
        assert_int_equal(grant_find(t, key, &owner, &g, &err), 0);
        assert_int_equal(g.not_after_ms, 1 + i + GRANT_KEEP_MS);
        assert_true(g.reissues == 1 && bytes_is(g.answer, "answer"));
        message_free(owner);
    }
    commit_and_close(t);
}

static void a_migration_survives_a_kill_at_any_write(void **state)
{
    char said[ERR_TEXT_MAX];
    unsigned at = 0;
    (void)state;
    for (bool was_killed = true; was_killed;) {
        put_file(buf_view(&original));
        was_killed = WIFSIGNALED(in_child(start, ++at, said));
        assert_int_equal(start(), 0);
        expect_migrated();
    }
    assert_true(at > 6); /* a sync and a meta page for each of three batches, at least */
}

static void a_later_releases_store_is_refused_and_left_alone(void **state)
{
    uint8_t version[8];
    struct buf before, after;
    (void)state;
    put_file(buf_view(&original));
    struct store_txn *t = open_and_begin(true);
    u64be_put(STORE_VERSION + 1, version);
    assert_int_equal(store_put(t, STORE_META, bytes_str(STORE_VERSION_KEY), BYTES_OF(version), false, &err), 0);
    commit_and_close(t);
    assert_int_equal(file_read(data, MAP, &before, &err), 0);
    assert_int_equal(start(), ERR_CONFIG);
    assert_non_null(strstr(err.text, "written by a later release"));
    assert_int_equal(store_open(folder, MAP, true, &s, &err), ERR_CONFIG);
    assert_int_equal(file_read(data, MAP, &after, &err), 0);
    assert_true(bytes_equal(buf_view(&before), buf_view(&after)));
    buf_done(&before);
    buf_done(&after);
}

static void refuses_and_keeps(struct bytes content)
{
    CLEANUP(buf_done) struct buf after = {};
    put_file(content);
    assert_int_equal(start(), ERR_CONFIG);
    assert_int_equal(store_open(folder, MAP, true, &s, &err), ERR_CONFIG);
    assert_int_equal(file_read(data, MAP, &after, &err), 0);
    assert_true(bytes_equal(content, buf_view(&after)));
}

static void a_store_of_another_format_is_not_called_damaged(void **)
{
    constexpr size_t header_len = sizeof(size_t) + 8;
    constexpr size_t at_version = header_len + 4;
    CLEANUP(buf_done) struct buf other = {.max = original.len};
    buf_put(&other, buf_view(&original));

    other.p[at_version] ^= 2;
    refuses_and_keeps(buf_view(&other));

    /* In LMDB 1.0, a transaction's number follows the page's. */
    memmove(other.p + 16, other.p + 8, PAGE - 16);
    memset(other.p + 8, 0, 8);
    refuses_and_keeps(buf_view(&other));

    memcpy(other.p, original.p, PAGE);
    memset(other.p, 0, header_len);
    put_file(buf_view(&other));
    assert_int_equal(start(), ERR_INTEGRITY);
}

/* 1: the guard ended it. */
static unsigned start_on(struct bytes content)
{
    char said[ERR_TEXT_MAX];
    put_file(content);
    int status = in_child(start, 0, said);
    if (!WIFEXITED(status))
        fail_msg("signal %d: %s", WTERMSIG(status), said);
    return WEXITSTATUS(status) == EXIT_INTEGRITY && strstr(said, "Move this directory away") != NULL;
}

static void no_damaged_page_ends_in_a_bare_signal(void **state)
{
    static const struct {
        size_t from, len;
        int value;
    } ways[] = {{0, PAGE, 0}, {0, PAGE, 0xff}, {12, 2, 0}, {16, 64, 0xf0}, {PAGE / 2, PAGE / 2, 0x7e}};
    uint8_t kept[PAGE];
    unsigned guarded = 0;
    (void)state;
    assert_int_equal(start_on(BYTES(original.p, 3 * PAGE)), 1); /* cut short */
    for (uint8_t *page = original.p; page < original.p + original.len; page += PAGE)
        for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
            memcpy(kept, page, PAGE);
            memset(page + ways[i].from, ways[i].value, ways[i].len);
            guarded += start_on(buf_view(&original));
            memcpy(page, kept, PAGE);
        }
    assert_true(guarded > 0);
}

static int crash_by_itself(void)
{
    abort();
}

static void a_crash_of_our_own_blames_no_store(void **state)
{
    char said[ERR_TEXT_MAX];
    (void)state;
    assert_int_equal(WTERMSIG(in_child(crash_by_itself, 0, said)), SIGABRT);
    assert_string_equal(said, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_migration_survives_a_kill_at_any_write),
                                       cmocka_unit_test(a_later_releases_store_is_refused_and_left_alone),
                                       cmocka_unit_test(a_store_of_another_format_is_not_called_damaged),
                                       cmocka_unit_test(no_damaged_page_ends_in_a_bare_signal),
                                       cmocka_unit_test(a_crash_of_our_own_blames_no_store)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
