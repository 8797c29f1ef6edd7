/* abort_unless: a hash that cannot be computed ends the process, also when hash.c is compiled with NDEBUG (as it is
 * here).
 */
#include "common/crypto/hash.h"
#include <openssl/evp.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static void plain_hash(void)
{
    uint8_t hash[HASH_LEN];
    sha256(bytes_str("text"), hash);
}

static void prefixed_hash(void)
{
    uint8_t hash[HASH_LEN];
    sha256_prefixed(0, bytes_str("text"), hash);
}

static void hash_of_fields(void)
{
    uint8_t hash[HASH_LEN];
    th_finish(th_begin("label"), hash);
}

/* Returns the wait status of a child process that calls `compute`. */
static int status_after(void (*compute)(void), bool has_provider)
{
    int status = 0;
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        (void)signal(SIGSEGV, SIG_DFL); /* cmocka's handler would run the other tests in this child */
        if (!has_provider && EVP_set_default_properties(NULL, "provider=absent") != 1)
            _exit(1);
        compute();
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return status;
}

static void a_failed_hash_aborts(void **state)
{
    void (*const computations[])(void) = {plain_hash, prefixed_hash, hash_of_fields};
    (void)state;
    for (size_t i = 0; i < sizeof(computations) / sizeof(computations[0]); i++) {
        assert_int_equal(status_after(computations[i], true), 0);
        int status = status_after(computations[i], false);
        assert_true(WIFSIGNALED(status));
        assert_int_equal(WTERMSIG(status), SIGABRT);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_failed_hash_aborts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
