/* token_ask: the node's side of the socket while workers and tokend die, leave and come back. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/token/ask.h"
#include "proto/frame.h"
#include "tests/lib/token_case.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

/* ---- ask under deaths */

static uint8_t untouched[HASH_LEN];

struct load {
    uv_loop_t loop;
    uv_timer_t tick;
    struct ask *ask;
    struct world_request request;
    unsigned want, asked, answered, wrong, failed, refused, kills, ticks;
    void (*on_tick)(struct load *l);
    bool done;
};

static void top_up(struct load *l);

static void on_answer(void *arg, const struct message *reply, const struct err *err)
{
    struct load *l = arg;
    struct err why = {0};
    if (reply == NULL) {
        l->failed++;
        print_message("failed: %s\n", err->text);
    } else if (token_world_open(&world, reply->token_answer.answer, &why) != 0) {
        l->wrong++;
    }
    l->answered++;
    top_up(l);
}

static void on_stopped(void *arg)
{
    struct load *l = arg;
    uv_close((uv_handle_t *)&l->tick, NULL);
}

static void top_up(struct load *l)
{
    struct token *t = ask_token(l->ask);
    while (l->asked < l->want && l->asked - l->answered < 24) {
        int rc = t->ask(t, &l->request.m, 20000, on_answer, l);
        if (rc != 0) { /* away: the tick tries again */
            l->refused++;
            return;
        }
        l->asked++;
    }
    if (l->answered == l->want && !l->done) {
        l->done = true;
        ask_stop(l->ask, on_stopped, l);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct load *l = timer->data;
    l->ticks++;
    if (!l->done) {
        l->on_tick(l);
        top_up(l);
    }
}

static void run_load(struct load *l, unsigned want, void (*tick)(struct load *l))
{
    struct err err = {0};
    memset(l, 0, sizeof(*l));
    l->want = want;
    l->on_tick = tick;
    token_world_request(&world, &l->request);
    assert_int_equal(uv_loop_init(&l->loop), 0);
    assert_int_equal(uv_timer_init(&l->loop, &l->tick), 0);
    l->tick.data = l;
    assert_int_equal(ask_start(&l->loop, world.socket, (unsigned)geteuid(), &l->ask, &err), 0);
    assert_int_equal(uv_timer_start(&l->tick, on_tick, 1, 100), 0);
    (void)uv_run(&l->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&l->loop), 0);
    print_message("%u answered, %u kills, %u refused while away\n", l->answered, l->kills, l->refused);
    assert_int_equal(l->answered, want);
    assert_int_equal(l->wrong, 0);
    assert_int_equal(l->failed, 0);
}

static void kill_one(struct load *l)
{
    pid_t worker[8];
    size_t n = token_world_workers(&world, worker, 8);
    if (l->ticks % 2 == 0 && n > 0 && l->kills < 6) { /* fewer than ASK_RESEND_MAX */
        if (kill(worker[l->ticks / 2 % n], SIGKILL) == 0)
            l->kills++;
        else
            assert_int_equal(errno, ESRCH); /* it had just left */
    }
}

static void test_killed_workers(void **state)
{
    (void)state;
    struct load l;
    (void)case_hash_folder(untouched);
    run_load(&l, 800, kill_one);
    assert_true(l.kills >= 2);
}

static bool are_replaced(const pid_t *before, size_t before_count)
{
    pid_t after[8];
    const size_t count = token_world_workers(&world, after, 8);
    unsigned kept = 0;
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < before_count; k++)
            kept += after[i] == before[k];
    return count >= 2 && kept < 2;
}

static void test_recycling(void **state)
{
    (void)state;
    pid_t before[8];
    struct world_request r;
    int fd = case_dial("");
    token_world_request(&world, &r);
    struct message get = {.type = MESSAGE_TOKEN_PUBLIC_GET}, *reply;
    message_free(case_call(fd, &get));
    size_t n = token_world_workers(&world, before, 8);
    assert_true(n >= 2);
    for (unsigned i = 0; i < 9000; i++) { /* two workers leave after 4000 requests each */
        reply = case_call(fd, &get);
        assert_int_equal(reply->type, MESSAGE_TOKEN_PUBLIC);
        message_free(reply);
    }
    for (unsigned i = 0; i < 3000 && !are_replaced(before, n); i++) /* a sanitized worker first looks for leaks */
        uv_sleep(10);
    assert_true(are_replaced(before, n));
    (void)close(fd);
}

static void restart(struct load *l)
{
    if (l->ticks == 3) {
        token_world_stop(&world);
        l->kills++;
    }
    if (l->ticks == 6) { /* away: refused at once, nothing hangs */
        struct token *t = ask_token(l->ask);
        struct world_request r;
        token_world_request(&world, &r);
        assert_string_equal(t->health(t), "absent");
        assert_int_equal(t->ask(t, &r.m, 20000, on_answer, l), ERR_TOKEN);
    }
    if (l->ticks == 8)
        token_world_start(&world);
}

static void test_tokend_back(void **state)
{
    (void)state;
    struct load l;
    run_load(&l, 900, restart);
    assert_int_equal(l.kills, 1);
}

/* After all those logins, some of them killed half way. */
static void test_token_untouched(void **state)
{
    (void)state;
    uint8_t now[HASH_LEN];
    token_world_stop(&world);
    assert_int_equal(case_hash_folder(now), 0);
    assert_memory_equal(untouched, now, HASH_LEN);
    token_world_start(&world);
}

/* A request that nobody answers ends at its deadline; one that is pending at the end is told so. */
struct lonely {
    uv_loop_t loop;
    struct ask *ask;
    int code[2];
    unsigned calls;
};

static void on_lonely(void *arg, const struct message *reply, const struct err *err)
{
    struct lonely *l = arg;
    assert_null(reply);
    l->code[l->calls++] = err->code;
    if (l->calls == 1)
        ask_stop(l->ask, NULL, NULL);
}

static void test_deadline(void **state)
{
    (void)state;
    struct lonely l = {.calls = 0};
    struct err err = {0};
    struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET};
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    (void)snprintf(at.sun_path, sizeof(at.sun_path), "%s/deaf.sock", world.folder);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(listen(fd, 4), 0);
    assert_int_equal(uv_loop_init(&l.loop), 0);
    assert_int_equal(ask_start(&l.loop, at.sun_path, (unsigned)geteuid(), &l.ask, &err), 0);
    struct token *t = ask_token(l.ask);
    assert_string_equal(t->health(t), "ok");
    assert_int_equal(t->ask(t, &m, 60000, on_lonely, &l), 0);
    assert_int_equal(t->ask(t, &m, 50, on_lonely, &l), 0);
    assert_int_equal(l.calls, 0);
    (void)uv_run(&l.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&l.loop), 0);
    assert_int_equal(l.calls, 2);
    assert_int_equal(l.code[0], ERR_DEADLINE);
    assert_int_equal(l.code[1], ERR_CLOSED);
    (void)close(fd);
}

/* An answer that is no message of tokend's ends the connection, not the node. */
static void test_gossip_is_no_answer(void **state)
{
    (void)state;
    struct lonely l = {.calls = 0};
    struct err err = {0};
    struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET}, wrong = case_gossip();
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct buf record;
    (void)snprintf(at.sun_path, sizeof(at.sun_path), "%s/odd.sock", world.folder);
    int listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(listen(listener, 4), 0);
    assert_int_equal(uv_loop_init(&l.loop), 0);
    assert_int_equal(ask_start(&l.loop, at.sun_path, (unsigned)geteuid(), &l.ask, &err), 0);
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    assert_true(fd >= 0);
    buf_init(&record, RECORD_MAX);
    assert_int_equal(record_pack(&wrong, &record, &err), 0);
    assert_int_equal(send(fd, record.p, record.len, MSG_NOSIGNAL), record.len);
    buf_done(&record);
    struct token *t = ask_token(l.ask);
    assert_int_equal(t->ask(t, &m, 50, on_lonely, &l), 0);
    (void)uv_run(&l.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&l.loop), 0);
    assert_int_equal(l.code[0], ERR_DEADLINE);
    (void)close(fd);
    (void)close(listener);
}

/* ---- a tokend that is connected and reads nothing */

struct flood {
    uv_loop_t loop;
    struct ask *ask;
    unsigned waiting;
};

static void on_flood(void *arg, const struct message *reply, const struct err *err)
{
    struct flood *f = arg;
    assert_null(reply);
    assert_int_equal(err->code, ERR_DEADLINE);
    if (--f->waiting == 0)
        uv_stop(&f->loop); /* else a turn that began with the last deadlines would sleep for ever */
}

/* Asks until it is refused, waits until all are over; returns how many were taken. */
static unsigned flood(struct flood *f)
{
    struct token *t = ask_token(f->ask);
    struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET};
    unsigned taken = 0;
    int rc;
    while ((rc = t->ask(t, &m, 1, on_flood, f)) == 0)
        f->waiting = ++taken;
    assert_int_equal(rc, ERR_BUSY);
    while (f->waiting > 0)
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    return taken;
}

/* After an outage tokend finds a window of requests, however many have ended; one answer opens it again. */
static void test_deaf_tokend(void **state)
{
    (void)state;
    struct flood f = {.waiting = 0};
    struct err err = {0};
    struct message leaf = {.type = MESSAGE_TOKEN_LEAF};
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    char record[4096];
    (void)snprintf(at.sun_path, sizeof(at.sun_path), "%s/full.sock", world.folder);
    int listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(listen(listener, 4), 0);
    assert_int_equal(uv_loop_init(&f.loop), 0);
    assert_int_equal(ask_start(&f.loop, at.sun_path, (unsigned)geteuid(), &f.ask, &err), 0);
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    assert_true(fd >= 0);
    for (unsigned rounds = 0; rounds < 3; rounds++)
        assert_int_equal(flood(&f), ASK_PENDING_MAX);
    struct token *t = ask_token(f.ask);
    assert_int_equal(t->ask(t, &leaf, 1, on_flood, &f), ERR_TOKEN); /* has a connection of its own, here to nobody */
    unsigned found = 0;
    for (; recv(fd, record, sizeof(record), 0) > 0; found++)
        (void)uv_run(&f.loop, UV_RUN_NOWAIT);
    assert_int_equal(found, ASK_WINDOW);
    static const uint8_t last_answer[] = {MESSAGE_TOKEN_PUBLIC, 0x08, ASK_WINDOW};
    assert_int_equal(send(fd, last_answer, sizeof(last_answer), MSG_NOSIGNAL), sizeof(last_answer));
    (void)uv_run(&f.loop, UV_RUN_NOWAIT);
    assert_int_equal(flood(&f), ASK_PENDING_MAX);
    while (recv(fd, record, sizeof(record), 0) > 0)
        found++;
    assert_int_equal(found, 2 * ASK_WINDOW);
    ask_stop(f.ask, NULL, NULL);
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f.loop), 0);
    (void)close(fd);
    (void)close(listener);
}

/* ---- a tokend that answers when the test says so */

#define SCRIPTED_MAX 8
#define SCRIPTED_DEADLINE_MS 1000
#define UNANSWERED 1

struct scripted {
    uv_loop_t loop;
    struct ask *ask;
    int listener, fd;
    int code[SCRIPTED_MAX]; /* of the request with the id index + 1 */
    unsigned asked;
};

static void on_scripted(void *arg, const struct message *reply, const struct err *err)
{
    *(int *)arg = reply != NULL ? 0 : err->code;
}

static void scripted_open(struct scripted *s)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    *s = (struct scripted){.listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0)};
    (void)snprintf(at.sun_path, sizeof(at.sun_path), "%s/scripted.sock", world.folder);
    (void)unlink(at.sun_path);
    assert_int_equal(bind(s->listener, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(listen(s->listener, 4), 0);
    assert_int_equal(uv_loop_init(&s->loop), 0);
    assert_int_equal(ask_start(&s->loop, at.sun_path, (unsigned)geteuid(), &s->ask, NULL), 0);
    s->fd = accept4(s->listener, NULL, NULL, SOCK_CLOEXEC);
    assert_true(s->fd >= 0);
}

static void scripted_close(struct scripted *s)
{
    ask_stop(s->ask, NULL, NULL);
    (void)uv_run(&s->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&s->loop), 0);
    (void)close(s->fd);
    (void)close(s->listener);
}

static void scripted_ask(struct scripted *s, unsigned count)
{
    struct token *t = ask_token(s->ask);
    for (; count > 0; count--) {
        struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET};
        s->code[s->asked] = UNANSWERED;
        assert_int_equal(t->ask(t, &m, SCRIPTED_DEADLINE_MS, on_scripted, &s->code[s->asked++]), 0);
    }
}

/* The device takes ms for the request with this id. The node's loop runs meanwhile. */
static void scripted_answer(struct scripted *s, uint8_t id, unsigned ms)
{
    const uint8_t answer[] = {MESSAGE_TOKEN_PUBLIC, 0x08, id};
    for (uint64_t end_ms = uv_now(&s->loop) + ms; uv_now(&s->loop) < end_ms; uv_sleep(1))
        (void)uv_run(&s->loop, UV_RUN_NOWAIT);
    assert_int_equal(send(s->fd, answer, sizeof(answer), MSG_NOSIGNAL), sizeof(answer));
    (void)uv_run(&s->loop, UV_RUN_NOWAIT);
}

static const char *scripted_health(const struct scripted *s)
{
    return ask_token(s->ask)->health(ask_token(s->ask));
}

static void test_a_queue_is_no_failure(void **state)
{
    (void)state;
    struct scripted s;
    scripted_open(&s);
    scripted_ask(&s, SCRIPTED_MAX);
    for (uint8_t id = 1; id <= SCRIPTED_MAX; id++) {
        scripted_answer(&s, id, SCRIPTED_DEADLINE_MS / 5);
        assert_int_equal(s.code[id - 1], 0);
        assert_string_equal(scripted_health(&s), "ok");
    }
    scripted_close(&s);
}

static void test_one_hung_worker_is_found_while_another_answers(void **state)
{
    (void)state;
    struct scripted s;
    scripted_open(&s);
    scripted_ask(&s, 1);
    for (uint8_t id = 2; id <= SCRIPTED_MAX; id++) {
        scripted_ask(&s, 1);
        scripted_answer(&s, id, id == 2 ? 0 : SCRIPTED_DEADLINE_MS / 5);
    }
    assert_int_equal(s.code[0], ERR_DEADLINE);
    scripted_close(&s);
}

static void test_a_late_answer_lengthens_the_deadline(void **state)
{
    (void)state;
    struct scripted s;
    scripted_open(&s);
    scripted_ask(&s, 1);
    scripted_answer(&s, 1, SCRIPTED_DEADLINE_MS + 100);
    assert_int_equal(s.code[0], ERR_DEADLINE);
    assert_string_equal(scripted_health(&s), "ok");
    scripted_ask(&s, 1);
    scripted_answer(&s, 2, SCRIPTED_DEADLINE_MS + 100);
    assert_int_equal(s.code[1], 0);
    scripted_close(&s);
}

static void test_full(void **state)
{
    (void)state;
    struct lonely l = {.calls = 1}; /* do not stop at the first */
    struct err err = {0};
    struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET};
    assert_int_equal(uv_loop_init(&l.loop), 0);
    assert_int_equal(ask_start(&l.loop, world.socket, (unsigned)geteuid() + 1, &l.ask, &err), 0);
    struct token *t = ask_token(l.ask);
    assert_string_equal(t->health(t), "absent"); /* tokend runs under another uid than asked for */
    assert_int_equal(t->ask(t, &m, 50, on_lonely, &l), ERR_TOKEN);
    ask_stop(l.ask, NULL, NULL);
    (void)uv_run(&l.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&l.loop), 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_deadline),
        cmocka_unit_test(test_gossip_is_no_answer),
        cmocka_unit_test(test_deaf_tokend),
        cmocka_unit_test(test_full),
        cmocka_unit_test(test_a_queue_is_no_failure),
        cmocka_unit_test(test_one_hung_worker_is_found_while_another_answers),
        cmocka_unit_test(test_a_late_answer_lengthens_the_deadline),
        cmocka_unit_test(test_killed_workers),
        cmocka_unit_test(test_tokend_back),
        cmocka_unit_test(test_recycling),
        cmocka_unit_test(test_token_untouched),
    };
    int rc = case_begin(argc, argv);
    return rc != 0 ? rc : cmocka_run_group_tests_name("token_ask", tests, case_start, case_end);
}
