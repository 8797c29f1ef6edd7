/* mesh_carrier_test: what a call and its answer cost in wake-ups of nng's threads: none, unless the loop has no bell.
 */
#include "node/replication/carrier/link.h"
#include "tests/lib/carrier_world.h"
#include <errno.h>
#include <netinet/in.h>
#include <nng/nng.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define CALLS 20u

static enum { WELL, NO_SOCKET, NOT_AT_ONCE } how;
static atomic_uint reports; /* callbacks on nng's threads */
static nng_aio *silent[8];  /* operations that have none */
static size_t silent_count;

static void counted(void *mail)
{
    reports++;
    mail_callback(mail);
}

__typeof__(nng_aio_alloc) real_alloc __asm__("__real_nng_aio_alloc"), counting_alloc __asm__("__wrap_nng_aio_alloc");
int counting_alloc(nng_aio **ret, void (*done)(void *), void *arg)
{
    int rc = real_alloc(ret, done != NULL ? counted : NULL, arg);
    if (rc == 0 && done == NULL && silent_count < sizeof(silent) / sizeof(silent[0]))
        silent[silent_count++] = *ret;
    return rc;
}

int real_name(int fd, void *address, socklen_t *len) __asm__("__real_getsockname");
int hidden_name(int fd, void *address, socklen_t *len) __asm__("__wrap_getsockname");
int hidden_name(int fd, void *address, socklen_t *len)
{
    if (how != NO_SOCKET)
        return real_name(fd, address, len);
    errno = ENOBUFS;
    return -1;
}

/* As a release of nng that leaves all reading to its threads. */
__typeof__(nng_stream_recv) real_recv __asm__("__real_nng_stream_recv"), lazy_recv __asm__("__wrap_nng_stream_recv");
void lazy_recv(nng_stream *s, nng_aio *aio)
{
    for (size_t i = 0; how == NOT_AT_ONCE && i < silent_count; i++)
        if (silent[i] == aio && nng_aio_begin(aio)) {
            nng_aio_finish(aio, NNG_ECANCELED);
            return;
        }
    real_recv(s, aio);
}

static unsigned reports_of_calls(const char *address)
{
    struct node a, b;
    silent_count = 0;
    setup_loop();
    start(&a, A, address);
    start(&b, B, NULL);
    peer(&b, 0, address, A);
    WAIT(b.up[0]);
    expect_echo(&b, 0, "both sides are open after this");
    reports = 0;
    for (unsigned i = 0; i < CALLS; i++)
        expect_echo(&b, 0, "how is the weather");
    unsigned count = reports;
    stop(&a);
    WAIT(!b.up[0]);
    stop(&b);
    close_loop();
    return count;
}

static void a_call_wakes_no_thread(void **state)
{
    (void)state;
    how = WELL;
    assert_int_equal(reports_of_calls(AT[1]), 0);
}

static void nor_over_ipv6(void **state)
{
    struct sockaddr_in6 trial = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    socklen_t len = sizeof(trial);
    char address[32];
    int fd = socket(AF_INET6, SOCK_STREAM, 0);
    bool has_it = fd >= 0 && bind(fd, (struct sockaddr *)&trial, len) == 0 && real_name(fd, &trial, &len) == 0;
    (void)state;
    if (fd >= 0)
        (void)close(fd);
    if (!has_it)
        skip();
    how = WELL;
    (void)snprintf(address, sizeof(address), "[::1]:%u", ntohs(trial.sin6_port));
    assert_int_equal(reports_of_calls(address), 0);
}

static void without_a_bell_the_threads_wait(void **state)
{
    (void)state;
    how = NO_SOCKET;
    assert_int_equal(reports_of_calls(AT[1]), 2 * CALLS);
    how = NOT_AT_ONCE;
    assert_int_equal(reports_of_calls(AT[1]), 2 * CALLS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_call_wakes_no_thread),
        cmocka_unit_test(nor_over_ipv6),
        cmocka_unit_test(without_a_bell_the_threads_wait),
    };
    return cmocka_run_group_tests(tests, make_parties, drop_parties);
}
