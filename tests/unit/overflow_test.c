/* overflow_test: code that is compiled like the product stops at an overflow, however small. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define LEN 1u /* by default, compilers take a last member of this length for one of any length */

struct row {
    int before;
    uint8_t last[LEN];
};

/* The compiler must not know these. */
static volatile size_t block_len = LEN;
static void *volatile kept;

static void write_last_member(size_t len)
{
    kept = calloc(2, sizeof(struct row));
    struct row *row = kept;
    row->last[len - 1] = 1;
}

/* Only level 3 of _FORTIFY_SOURCE knows a size that is no constant. */
static void fill_block(size_t len)
{
    void *block = malloc(block_len);
    memset(block, 1, len);
    kept = block;
}

static bool is_stopped(void (*write_bytes)(size_t len), size_t len)
{
    const pid_t child = fork();
    if (child == 0) {
        (void)signal(SIGILL, SIG_DFL); /* cmocka would catch it */
        volatile size_t unknown_len = len;
        write_bytes(unknown_len);
        _exit(0);
    }

    int status = 0;
    assert_int_equal(waitpid(child, &status, 0), child);
    return WIFSIGNALED(status);
}

static void an_index_past_the_last_member_stops_it(void **)
{
    assert_false(is_stopped(write_last_member, LEN));
    assert_true(is_stopped(write_last_member, LEN + 1));
}

static void a_call_that_writes_past_a_block_stops_it(void **)
{
    assert_false(is_stopped(fill_block, LEN));
    assert_true(is_stopped(fill_block, LEN + 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_index_past_the_last_member_stops_it),
                                       cmocka_unit_test(a_call_that_writes_past_a_block_stops_it)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
