/* loop_test: a blocking call's waits and its event loop end in time, even if the peer does not read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/net/conn.h"
#include "orchestrator/base/loop.h"
#include <arpa/inet.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#define SOON_MS 30
#define LATE_MS 2000 /* less than any wait of conn.c's own */

static uv_loop_t *loop;

static int begin(void **state)
{
    (void)state;
    return loop_new(&loop);
}

static void a_wait_ends_with_what_it_waits_for_or_in_time(void **state)
{
    (void)state;
    bool busy = true;
    uint64_t start = loop_now_ms(loop);
    assert_false(loop_run_while(loop, &busy, start + SOON_MS));
    assert_in_range(loop_now_ms(loop) - start, SOON_MS, LATE_MS);
    assert_false(loop_run_while(loop, &busy, start)); /* over already */
    busy = false;
    assert_true(loop_run_while(loop, &busy, start));
    loop_free(loop, SOON_MS);
}

static void on_rung(void *arg)
{
    *(bool *)arg = false;
}

static void *ring(void *bell)
{
    loop_wakeup_send(bell);
    return NULL;
}

static void another_thread_rings(void **state)
{
    (void)state;
    bool busy = true;
    struct loop_wakeup *bell = NULL;
    pthread_t thread;
    assert_int_equal(loop_wakeup_new(loop, on_rung, &busy, &bell), 0);
    assert_int_equal(pthread_create(&thread, NULL, ring, bell), 0);
    assert_true(loop_run_while(loop, &busy, loop_now_ms(loop) + 20000));
    pthread_join(thread, NULL);
    loop_wakeup_free(bell);
    loop_free(loop, SOON_MS);
}

static void on_due(uv_timer_t *t)
{
    *(bool *)t->data = false;
}

/* libuv runs due timers before it sleeps, and the bell, which nobody rings, would let it sleep for ever. */
static void a_timer_that_is_due_at_once_ends_the_wait(void **state)
{
    (void)state;
    bool busy = true;
    struct loop_wakeup *bell = NULL;
    uv_timer_t due = {.data = &busy};
    alarm(60);
    assert_int_equal(loop_wakeup_new(loop, on_rung, &busy, &bell), 0);
    assert_false(loop_run_while(loop, &busy, loop_now_ms(loop)));
    loop_pause(loop, 0);
    assert_int_equal(uv_timer_init(loop, &due) | uv_timer_start(&due, on_due, 0, 0), 0);
    assert_true(loop_run_while(loop, &busy, LOOP_FOR_EVER));
    alarm(0);
    uv_close((uv_handle_t *)&due, NULL);
    loop_wakeup_free(bell);
    loop_free(loop, SOON_MS);
}

/* ---- a peer that does not read */

struct writer {
    bool connecting, closed;
    struct conn *conn;
};

static void on_ready(struct conn *c, void *arg)
{
    (void)c;
    ((struct writer *)arg)->connecting = false;
}

static void on_message(struct conn *c, void *arg, struct message *m)
{
    (void)c, (void)arg;
    message_free(m);
}

static void on_close(struct conn *c, void *arg, const struct err *why)
{
    (void)c, (void)why;
    ((struct writer *)arg)->closed = true;
}

static const struct conn_events events = {.on_ready = on_ready, .on_message = on_message, .on_close = on_close};

static int listen_deaf(struct sockaddr_in *ret_at)
{
    socklen_t len = sizeof(*ret_at);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), little = 4096;
    *ret_at = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &little, sizeof(little)), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)ret_at, sizeof(*ret_at)) | listen(fd, 1), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)ret_at, &len), 0);
    return fd;
}

static void a_peer_that_does_not_read_holds_no_end_up(void **state)
{
    (void)state;
    struct sockaddr_in at;
    struct writer w = {.connecting = true};
    static uint8_t much[1024 * 1024];
    struct msg_note notes[3] = {{BYTES_OF(much)}, {BYTES_OF(much)}, {BYTES_OF(much)}};
    struct message m = {.type = MESSAGE_DOCUMENTS, .documents = {.notes = {notes, 3}}};
    int deaf = listen_deaf(&at);
    memset(much, 'x', sizeof(much));
    assert_int_equal(conn_dial(loop, (struct sockaddr *)&at, NULL, NULL, 20000, &events, &w, &w.conn), 0);
    assert_true(loop_run_while(loop, &w.connecting, loop_now_ms(loop) + 20000));
    struct err err = {0};
    while (conn_send(w.conn, &m, &err) == 0 && !conn_is_sending(w.conn))
        continue;
    assert_true(conn_is_sending(w.conn));
    conn_close(w.conn);
    struct timespec before, after;
    clock_gettime(CLOCK_MONOTONIC, &before);
    loop_free(loop, SOON_MS);
    clock_gettime(CLOCK_MONOTONIC, &after);
    assert_true((after.tv_sec - before.tv_sec) * 1000 + (after.tv_nsec - before.tv_nsec) / 1000000 < LATE_MS);
    assert_true(w.closed);
    close(deaf);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN); /* api.c blocks it */
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_wait_ends_with_what_it_waits_for_or_in_time, begin),
        cmocka_unit_test_setup(another_thread_rings, begin),
        cmocka_unit_test_setup(a_timer_that_is_due_at_once_ends_the_wait, begin),
        cmocka_unit_test_setup(a_peer_that_does_not_read_holds_no_end_up, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
