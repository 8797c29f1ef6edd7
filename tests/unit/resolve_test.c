/* resolve_test: host names are resolved off the event loop, and no caller waits for a silent name server. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/net/address.h"
#include "common/net/resolve.h"
#include "tests/lib/fake_names.h"
#include <string.h>
#include <sys/socket.h>
#include <uv.h>

#define PLENTY_MS 60000

struct answer {
    unsigned done;
    size_t count;
    char text[512]; /* addresses, or why there is none */
    int code;
    struct resolve *resolve;
    bool free_inside;
};

static void on_done(void *arg, const struct sockaddr_storage *found, size_t count, const struct err *err)
{
    struct answer *a = arg;
    a->done++;
    a->count = count;
    a->text[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        char one[ADDRESS_TEXT_MAX];
        address_text(&found[i], one);
        strcat(strcat(a->text, i > 0 ? " " : ""), one);
    }
    if (count == 0) {
        a->code = err->code;
        strcpy(a->text, err->text);
    }
    if (a->free_inside)
        resolve_free(a->resolve);
}

static struct answer ask(const char *host, unsigned ms)
{
    struct answer a = {.free_inside = true};
    uv_loop_t loop;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(resolve_start(&loop, host, 7600, ms, on_done, &a, &a.resolve), 0);
    assert_int_equal(a.done, 0);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(a.done, 1);
    return a;
}

static void both_versions_come_by_turns(void **state)
{
    (void)state;
    fake_name("n1.test", "::2 ::1 127.0.0.2 127.0.0.3 127.0.0.4");
    assert_string_equal(ask("n1.test", PLENTY_MS).text,
                        "[::2]:7600 127.0.0.2:7600 [::1]:7600 127.0.0.3:7600 127.0.0.4:7600");
    fake_name("n1.test", "127.0.0.2 127.0.0.3 ::1");
    assert_string_equal(ask("n1.test", PLENTY_MS).text, "127.0.0.2:7600 [::1]:7600 127.0.0.3:7600");
    fake_name("n1.test", "::1 ::2 ::3 ::4 ::5 ::6 ::7 ::8 ::9 127.0.0.1 127.0.0.2");
    struct answer many = ask("n1.test", PLENTY_MS);
    assert_int_equal(many.count, RESOLVE_FOUND_MAX);
    assert_non_null(strstr(many.text, "[::1]:7600 127.0.0.1:7600 [::2]:7600 127.0.0.2:7600 [::3]:7600 [::4]"));
}

static void an_unknown_name_is_named(void **state)
{
    (void)state;
    struct answer a = ask("nobody.test", PLENTY_MS);
    assert_int_equal(a.count, 0);
    assert_int_equal(a.code, ERR_UNAVAILABLE);
    assert_non_null(strstr(a.text, "'nobody.test'"));
}

/* Its loop ends at once, and the thread, which answers later, touches nothing of it. */
static void a_silent_name_server_holds_nobody(void **state)
{
    (void)state;
    fake_name("slow.test", "127.0.0.1");
    fake_name_silent("slow.test");
    struct answer a = ask("slow.test", 50);
    assert_int_equal(a.code, ERR_UNAVAILABLE);
    assert_non_null(strstr(a.text, "within 50 ms"));
    fake_names_speak();
}

static void who_has_gone_hears_nothing(void **state)
{
    struct answer a = {.done = 0};
    uv_loop_t loop;
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(resolve_start(&loop, "n1.test", 7600, PLENTY_MS, on_done, &a, &a.resolve), 0);
    resolve_free(a.resolve);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(a.done, 0);
}

static void threads_are_bounded(void **state)
{
    struct answer a[RESOLVE_THREADS_MAX + 1];
    uv_loop_t loop;
    size_t begun = 0;
    (void)state;
    memset(a, 0, sizeof(a));
    assert_int_equal(uv_loop_init(&loop), 0);
    fake_name_silent("slow.test");
    int rc = 0;
    while (begun <= RESOLVE_THREADS_MAX && rc == 0) {
        rc = resolve_start(&loop, "slow.test", 7600, PLENTY_MS, on_done, &a[begun], &a[begun].resolve);
        begun += rc == 0;
    }
    assert_int_equal(rc, ERR_BUSY);
    assert_true(begun > RESOLVE_THREADS_MAX / 2); /* those of the tests before may not have ended yet */
    fake_names_speak();
    for (size_t i = 0; i < begun; i++) {
        while (a[i].done == 0)
            (void)uv_run(&loop, UV_RUN_ONCE);
        assert_int_equal(a[i].count, 1);
        resolve_free(a[i].resolve);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_versions_come_by_turns),
        cmocka_unit_test(an_unknown_name_is_named),
        cmocka_unit_test(a_silent_name_server_holds_nobody),
        cmocka_unit_test(who_has_gone_hears_nothing),
        cmocka_unit_test(threads_are_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
