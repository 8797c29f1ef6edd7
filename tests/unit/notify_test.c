/* notify_test: tests the notifications that are sent to the service manager. */
#include "common/base/notify.h"
#include "common/base/signals.h"
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

static int manager;
static char heard[2048];

/* An abstract name, as systemd may use. */
static int setup(void **state)
{
    (void)state;
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    char name[40];
    int n = snprintf(name, sizeof(name), "@enfilade-notify-test-%d", (int)getpid());
    memcpy(at.sun_path + 1, name + 1, (size_t)n - 1);
    manager = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    assert_int_equal(
        bind(manager, (struct sockaddr *)&at, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + (size_t)n)), 0);
    return setenv("NOTIFY_SOCKET", name, 1);
}

static int teardown(void **state)
{
    (void)state;
    (void)unsetenv("NOTIFY_SOCKET");
    (void)unsetenv("WATCHDOG_USEC");
    return close(manager);
}

static const char *hear(void)
{
    ssize_t n = recv(manager, heard, sizeof(heard) - 1, 0);
    heard[n > 0 ? n : 0] = '\0';
    return heard;
}

static void test_states(void **state)
{
    (void)state;
    unsigned long long us = 0;
    notify_status("waiting for n2\nREADY=1");
    assert_string_equal(hear(), "STATUS=waiting for n2?READY=1");
    notify_ready("serves");
    assert_string_equal(hear(), "READY=1\nSTATUS=serves");
    notify_reloading();
    assert_int_equal(sscanf(hear(), "RELOADING=1\nMONOTONIC_USEC=%llu", &us), 1);
    assert_true(us > 0);
    notify_stopping();
    assert_string_equal(hear(), "STOPPING=1");
    notify_alive(); /* there is no watchdog */
    assert_string_equal(hear(), "");
    (void)setenv("WATCHDOG_USEC", "30000000", 1);
    notify_alive();
    assert_string_equal(hear(), "WATCHDOG=1");
}

static void test_long_words_are_cut(void **state)
{
    (void)state;
    char words[4000];
    memset(words, 'a', sizeof(words) - 1);
    words[sizeof(words) - 1] = '\0';
    notify_status(words);
    assert_int_equal(strlen(hear()), 1023);
}

static void test_nobody_listens(void **state)
{
    (void)state;
    (void)unsetenv("NOTIFY_SOCKET");
    notify_ready("serves");
    (void)setenv("NOTIFY_SOCKET", "/no/such/socket", 1);
    notify_ready("serves");
    assert_string_equal(hear(), "");
}

static volatile sig_atomic_t reloads;

static void on_hup(int number)
{
    (void)number;
    reloads++;
}

static void test_signals(void **state)
{
    (void)state;
    signals_hold_reload();
    assert_int_equal(raise(SIGHUP), 0); /* nobody listens yet: it would end this program */
    (void)signal(SIGHUP, on_hup);
    assert_int_equal(reloads, 0);
    signals_allow_reload();
    assert_int_equal(reloads, 1);
    assert_false(signals_wait_for_stop(1));
    pid_t child = fork();
    if (child == 0) {
        usleep(10000);
        _exit(kill(getppid(), SIGTERM));
    }
    assert_true(signals_wait_for_stop(60000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_states, setup, teardown),
        cmocka_unit_test_setup_teardown(test_long_words_are_cut, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nobody_listens, setup, teardown),
        cmocka_unit_test(test_signals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
