/* Tests of io.h, file_join and the arena's limit. */
#include "common/base/arena.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

/* read and write are wrapped: every second call is interrupted, and the others transfer at most three bytes. */
static bool is_interrupted(void)
{
    static unsigned calls;
    errno = EINTR;
    return calls++ % 2 == 0;
}

ssize_t __real_read(int fd, void *data, size_t len);
ssize_t __real_write(int fd, const void *data, size_t len);
ssize_t __wrap_read(int fd, void *data, size_t len);
ssize_t __wrap_write(int fd, const void *data, size_t len);

ssize_t __wrap_read(int fd, void *data, size_t len)
{
    return is_interrupted() ? -1 : __real_read(fd, data, len < 3 ? len : 3);
}

ssize_t __wrap_write(int fd, const void *data, size_t len)
{
    return is_interrupted() ? -1 : __real_write(fd, data, len < 3 ? len : 3);
}

/* Returns the read end of a pipe that holds `text` and has no writer. */
static int pipe_with(const char *text)
{
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(io_write_all(ends[1], bytes_str(text)), 0);
    close(ends[1]);
    return ends[0];
}

static void test_short_and_interrupted_transfers(void **state)
{
    (void)state;
    char got[8];
    size_t len = 0;
    int fd = pipe_with("0123456789");
    assert_int_equal(io_read_full(fd, got, sizeof(got), &len), 0);
    assert_true(bytes_is(BYTES(got, len), "01234567"));
    assert_int_equal(io_read_full(fd, got, sizeof(got), &len), 0);
    assert_true(bytes_is(BYTES(got, len), "89"));
    close(fd);
    assert_int_equal(io_read_full(fd, got, sizeof(got), &len), ERR_IO);
    assert_int_equal(io_write_all(fd, bytes_str("x")), ERR_IO);
    assert_int_equal(errno, EBADF);
}

static void test_read_all_stops_at_the_limit(void **state)
{
    (void)state;
    for (size_t max = 9; max <= 10; max++) {
        struct buf b;
        buf_init(&b, max);
        int fd = pipe_with("0123456789");
        assert_int_equal(io_read_all(fd, &b), max == 10 ? 0 : ERR_TOO_LONG);
        assert_true(max != 10 || bytes_is(buf_view(&b), "0123456789"));
        close(fd);
        buf_done(&b);
    }
}

static void test_join_never_truncates(void **state)
{
    (void)state;
    char path[6];
    assert_int_equal(file_join("ab", "cd", path, sizeof(path), NULL), 0);
    assert_string_equal(path, "ab/cd");
    assert_int_equal(file_join("ab", "cde", path, sizeof(path), NULL), ERR_CONFIG);
    assert_string_equal(path, "");
}

static void test_arena_limit(void **state)
{
    (void)state;
    struct arena a = {.max = 1000};
    assert_null(arena_alloc(&a, SIZE_MAX / 2, 4));
    void *first = arena_alloc(&a, 1, 600);
    assert_non_null(first);
    assert_non_null(arena_alloc(&a, 1, 8));
    assert_null(arena_alloc(&a, 2, 300));
    arena_free(&a, first);
    assert_non_null(arena_alloc(&a, 2, 300));
    arena_done(&a);
    assert_int_equal(a.used, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_short_and_interrupted_transfers),
        cmocka_unit_test(test_read_all_stops_at_the_limit),
        cmocka_unit_test(test_join_never_truncates),
        cmocka_unit_test(test_arena_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
