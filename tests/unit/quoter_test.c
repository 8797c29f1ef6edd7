/* quoter_test: evidence is produced on a separate thread, and a TPM call that hangs does not block the caller. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "orchestrator/attest/quoter.h"
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define PATIENCE_MS 20u
#define LONG_MS 20000u

/* ---- an attester that hangs while the gate is shut */

static sem_t gate, rung;
static atomic_bool shut;
static atomic_int opened, closed, open_code;

static int fake_open(const char *const *settings, void **ret, struct err *err)
{
    assert_string_equal(settings_text(settings, "device", ""), "fake:");
    if (open_code != 0)
        return err_set(err, open_code, "not there");
    *ret = calloc(1, 1);
    opened++;
    return *ret != NULL ? 0 : ERR_NOMEM;
}

static int fake_evidence(void *a, const struct attest_job *job, struct buf *ret_data, struct err *err)
{
    (void)a, (void)err;
    if (shut)
        sem_wait(&gate);
    buf_put(ret_data, BYTES(job->bind, 64));
    return 0;
}

static void fake_close(void *a)
{
    free(a);
    closed++;
}

static const struct attester_kind fake = {"fake", "a fake",  "device",      NULL,
                                          false,  fake_open, fake_evidence, fake_close};

static struct attesters *fakes(void)
{
    struct attesters *all = NULL;
    assert_int_equal(attesters_new(&all, NULL), 0);
    assert_int_equal(attesters_add_kind(all, &fake, SETTINGS("device", "fake:"), NULL), 0);
    return all;
}

/* ---- an asker */

static void ring(void *arg)
{
    (void)arg;
    sem_post(&rung);
}

struct answer {
    unsigned count;
    int code;
    uint8_t first;
    size_t len;
};

static void on_quote(void *arg, const struct attest_result *result, const struct err *why)
{
    struct bytes evidence = buf_view(&result->at[0].data);
    struct answer *a = arg;
    a->count++;
    a->code = why != NULL ? why->code : 0;
    a->len = evidence.len;
    a->first = evidence.len > 0 ? evidence.p[0] : 0;
}

static struct quoter *start(void)
{
    struct quoter *q = NULL;
    struct err err = {0};
    if (quoter_new(fakes(), ring, NULL, &q, &err) != 0)
        fail_msg("%s", err.text);
    return q;
}

static struct quote *ask(struct quoter *q, uint8_t first, struct answer *a)
{
    struct attest_order order = {.wants = {{.format = "fake"}}, .count = 1, .bound = first != 0, .bind = {first}};
    struct quote *quote = NULL;
    *a = (struct answer){0};
    assert_int_equal(quoter_ask(q, &order, on_quote, a, &quote, NULL), 0);
    return quote;
}

static void await(struct quoter *q, const struct answer *a)
{
    while (a->count == 0) {
        sem_wait(&rung);
        quoter_collect(q);
    }
}

static void end(struct quoter *q)
{
    quoter_stop(q);
    quoter_free(q, LONG_MS);
}

static int begin(void **state)
{
    (void)state;
    sem_init(&gate, 0, 0);
    sem_init(&rung, 0, 0);
    shut = false;
    opened = closed = open_code = 0;
    return 0;
}

static uint64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static void until(const atomic_int *value, int wanted)
{
    for (uint64_t end_ms = now_ms() + LONG_MS; *value != wanted;) {
        assert_true(now_ms() < end_ms);
        usleep(1000);
    }
}

/* ---- stories */

static void answers_come_in_order_from_one_attester(void **state)
{
    (void)state;
    struct quoter *q = start();
    struct answer a, b, c;
    (void)ask(q, 0, &a);
    (void)ask(q, 7, &b);
    (void)ask(q, 8, &c);
    await(q, &c);
    assert_int_equal(a.count + b.count + c.count, 3);
    assert_int_equal(a.len, 0);
    assert_int_equal(b.len, 64);
    assert_int_equal(b.first * 10 + c.first, 78);
    end(q);
    assert_int_equal(opened * 10 + closed, 11);
}

static void an_attester_that_is_not_there_may_come(void **state)
{
    (void)state;
    struct quoter *q = start();
    struct answer a;
    open_code = ERR_UNAVAILABLE;
    (void)ask(q, 0, &a);
    await(q, &a);
    assert_int_equal(a.code, ERR_UNAVAILABLE);
    open_code = 0;
    (void)ask(q, 5, &a);
    await(q, &a);
    assert_int_equal(a.code, 0);
    assert_int_equal(a.first, 5);
    end(q);
}

static void what_is_cancelled_is_not_told(void **state)
{
    (void)state;
    struct quoter *q = start();
    struct answer under_way, waiting, last;
    shut = true;
    struct quote *one = ask(q, 1, &under_way), *two = ask(q, 2, &waiting);
    until(&opened, 1);
    (void)ask(q, 3, &last);
    quote_cancel(two);
    quote_cancel(one);
    shut = false;
    sem_post(&gate);
    await(q, &last);
    assert_int_equal(under_way.count + waiting.count, 0);
    assert_int_equal(last.first, 3);
    end(q);
}

static void more_than_the_limit_is_refused(void **state)
{
    (void)state;
    struct quoter *q = start();
    struct answer a, last;
    struct quote *quotes[QUOTES_MAX], *more;
    shut = true;
    for (size_t i = 0; i < QUOTES_MAX; i++)
        quotes[i] = ask(q, 1, i + 1 < QUOTES_MAX ? &a : &last);
    assert_int_equal(quoter_ask(q, &(struct attest_order){.count = 0}, on_quote, &a, &more, NULL), ERR_FULL);
    quote_cancel(quotes[QUOTES_MAX - 1]);
    (void)ask(q, 2, &last);
    shut = false;
    sem_post(&gate);
    await(q, &last);
    end(q);
}

/* Nobody waits for it, it touches nothing when it returns, and there are never more than a few. */
static void a_call_that_hangs_is_left_behind(void **state)
{
    (void)state;
    struct answer a;
    struct quoter *none = NULL;
    struct err err = {0};
    uint64_t begin_ms = now_ms();
    shut = true;
    for (int i = 0; i < QUOTERS_LEFT_MAX; i++) {
        struct quoter *q = start();
        (void)ask(q, 1, &a);
        until(&opened, i + 1);
        quoter_stop(q);
        quoter_free(q, PATIENCE_MS);
    }
    assert_true(now_ms() - begin_ms < LONG_MS);
    assert_int_equal(quoter_new(fakes(), ring, NULL, &none, &err), ERR_UNAVAILABLE);
    assert_non_null(strstr(err.text, "have not returned"));
    pid_t child = fork(); /* it has none of these threads */
    if (child == 0)
        _exit(quoter_new(fakes(), ring, NULL, &none, &err) == 0 ? 0 : 1);
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    shut = false;
    for (int i = 0; i < QUOTERS_LEFT_MAX; i++)
        sem_post(&gate);
    until(&closed, QUOTERS_LEFT_MAX);
    assert_int_equal(a.count, 0);
    for (uint64_t end_ms = now_ms() + LONG_MS; quoter_new(fakes(), ring, NULL, &none, &err) != 0; usleep(1000))
        assert_true(now_ms() < end_ms);
    end(none);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(answers_come_in_order_from_one_attester, begin),
        cmocka_unit_test_setup(an_attester_that_is_not_there_may_come, begin),
        cmocka_unit_test_setup(what_is_cancelled_is_not_told, begin),
        cmocka_unit_test_setup(more_than_the_limit_is_refused, begin),
        cmocka_unit_test_setup(a_call_that_hangs_is_left_behind, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
