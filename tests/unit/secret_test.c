/* secret: the heap for secrets is made once, whoever comes first, and locked or refused for good. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/locked_heap.h"
#include "common/base/secret.h"
#include <openssl/crypto.h>
#include <pthread.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOBODY 65534
#define THREADS 4
#define ROUNDS 100

/* In a process of its own, since each has one heap. */
static void in_child(int (*run)(void))
{
    int status;
    pid_t pid = fork();
    if (pid == 0)
        _exit(run());
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

/* Root may lock whatever the limit says. */
static int refused_for_good(void)
{
    struct rlimit none = {0, 0};
    struct err first = {0}, second = {0};
    if (setrlimit(RLIMIT_MEMLOCK, &none) != 0 || (geteuid() == 0 && setuid(NOBODY) != 0))
        return 1;
    if (secret_setup(&first) != ERR_INTERNAL || strstr(first.text, "LimitMEMLOCK") == NULL)
        return 2;
    return secret_setup(&second) == ERR_INTERNAL && strcmp(first.text, second.text) == 0 ? 0 : 3;
}

static void test_refused_for_good(void **state)
{
    (void)state;
    in_child(refused_for_good);
}

static pthread_barrier_t together;

static void *set_up(void *failed)
{
    struct err err = {0};
    (void)pthread_barrier_wait(&together);
    *(bool *)failed = secret_setup(&err) != 0;
    return NULL;
}

static int first_together(void)
{
    pthread_t thread[THREADS];
    bool failed[THREADS];
    int count = 0;
    if (pthread_barrier_init(&together, NULL, THREADS) != 0)
        return -1;
    for (int i = 0; i < THREADS; i++)
        if (pthread_create(&thread[i], NULL, set_up, &failed[i]) != 0)
            return -1;
    for (int i = 0; i < THREADS; i++)
        count += pthread_join(thread[i], NULL) != 0 || failed[i];
    return count;
}

static void test_first_together(void **state)
{
    (void)state;
    for (int i = 0; i < ROUNDS; i++)
        in_child(first_together);
}

#define SLOTS 2048

static size_t len_of_slot(size_t i)
{
    return 1 + i * 37 % 200;
}

/* Fills each empty slot that still fits with its number. Returns false if a new secret was not zeroed. */
static bool fill_slots(struct secret *slots[SLOTS])
{
    for (size_t i = 0; i < SLOTS; i++) {
        if (slots[i] != NULL || secret_new(len_of_slot(i), &slots[i]) != 0)
            continue;
        if (!bytes_is_zero(secret_borrow(slots[i])))
            return false;
        memset(secret_write(slots[i]), (int)(i % 255 + 1), len_of_slot(i));
    }
    return true;
}

/* Returns false if one of these slots has lost its contents. */
static bool free_slots(struct secret *slots[SLOTS], size_t step)
{
    bool is_intact = true;
    for (size_t i = 0; i < SLOTS; i += step) {
        for (size_t at = 0; slots[i] != NULL && at < len_of_slot(i); at++)
            is_intact &= secret_borrow(slots[i]).p[at] == i % 255 + 1;
        secret_free(slots[i]);
        slots[i] = NULL;
    }
    return is_intact;
}

static int fill_private_heap(void)
{
    static struct secret *slots[SLOTS];
    secret_choose_heap(&locked_heap_private);
    if (secret_heap(SECRET_HEAP_BYTES_MIN, false, NULL) != 0 || CRYPTO_secure_malloc_initialized())
        return 1;

    for (size_t step = 7; step > 0; step--) {
        if (!fill_slots(slots) || locked_heap_private.alloc(256) != NULL)
            return 2;
        if (!free_slots(slots, step))
            return 3;
    }

    if (locked_heap_private.used_bytes() != 0 || locked_heap_private.alloc(SECRET_HEAP_BYTES_MIN + 1) != NULL)
        return 4;
    const uint8_t *whole = locked_heap_private.alloc(SECRET_HEAP_BYTES_MIN);
    return whole != NULL && bytes_is_zero(BYTES(whole, SECRET_HEAP_BYTES_MIN)) ? 0 : 5;
}

static void test_the_private_heap_fills_up_wipes_and_reuses(void **state)
{
    (void)state;
    in_child(fill_private_heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_refused_for_good),
        cmocka_unit_test(test_first_together),
        cmocka_unit_test(test_the_private_heap_fills_up_wipes_and_reuses),
    };
    return cmocka_run_group_tests_name("secret", tests, NULL, NULL);
}
