/* spare_workers_test: node/spare_workers with a real tokend: which workers exist when, and what reaches them. */
#include "node/spare_workers.h"
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include <cmocka.h>

#include "tests/lib/token_case.h"

#define PATIENCE_MS 60000u
#define UNTIL(condition)                                                                                               \
    for (uint64_t end_ms = uv_now(&loop) + PATIENCE_MS; !(condition); (void)usleep(2000)) {                            \
        (void)uv_run(&loop, UV_RUN_NOWAIT);                                                                            \
        assert_true(uv_now(&loop) < end_ms);                                                                           \
    }

static uv_loop_t loop;
static const char *socket_path = world.socket;
static struct ask *main_door;
static struct spare_workers spare;
static uint64_t now_ms = 1;
static unsigned answered;

static size_t workers(void)
{
    pid_t all[8];
    return token_world_workers(&world, all, 8);
}

static void on_done(void *arg, const struct message *reply, const struct err *err)
{
    (void)arg;
    answered += reply != NULL || err->code != ERR_CLOSED; /* a refusal is a worker's answer, too */
}

/* -> has it gone to the ordinary workers? */
static bool takes_main_door(struct token *t, struct message m)
{
    size_t before = ask_figures(main_door).queue;
    assert_int_equal(t->ask(t, &m, 2 * PATIENCE_MS, on_done, NULL), 0);
    return ask_figures(main_door).queue > before;
}

static struct message sign(void)
{
    static const uint8_t root[HASH_LEN];
    return (struct message){.type = MESSAGE_TOKEN_SIGN, .token_sign = {.size = 1, .root = BYTES_OF(root)}};
}

static int connect_node(void **state)
{
    (void)state;
    struct err err = {.code = 0};
    answered = 0;
    assert_int_equal(uv_loop_init(&loop), 0);
    UNTIL(workers() == 0)
    assert_int_equal(ask_start(&loop, socket_path, geteuid(), &main_door, &err), 0);
    spare_workers_init(&spare, &loop, main_door, socket_path, geteuid());
    UNTIL(workers() == 2)
    return 0;
}

static int disconnect_node(void **state)
{
    (void)state;
    spare_workers_stop(&spare, NULL, NULL);
    ask_stop(main_door, NULL, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static void spare_workers_come_with_a_flood_and_serve_all_but_it(void **state)
{
    (void)state;
    struct world_request share;
    token_world_request(&world, &share);
    assert_false(spare_workers_tick(&spare, false, now_ms));
    assert_null(spare.spare);
    assert_false(spare_workers_tick(&spare, true, now_ms));
    assert_true(takes_main_door(&spare.token, sign())); /* nothing waits for a login */
    UNTIL(spare_workers_tick(&spare, true, now_ms) && answered == 1)
    assert_int_equal(workers(), 4);

    assert_false(takes_main_door(&spare.token, sign()));
    assert_false(takes_main_door(&spare.token, (struct message){.type = MESSAGE_TOKEN_COSIGN}));
    assert_false(takes_main_door(&spare.priority_token, share.m));
    assert_true(takes_main_door(&spare.token, share.m));
    assert_false(spare_workers_tick(&spare, false, now_ms += SPARE_LINGER_MS)); /* what is under way is not cut off */
    assert_true(takes_main_door(&spare.priority_token, share.m));
    UNTIL(answered == 6)
    assert_int_equal(workers(), 4);
    assert_false(spare_workers_tick(&spare, false, now_ms));
    UNTIL(workers() == 2)
}

/* edit: of tokend's configuration, for sed */
static void restart_with(void **state, const char *edit)
{
    char command[512];
    assert_int_equal(disconnect_node(state), 0);
    token_world_stop(&world);
    (void)snprintf(command, sizeof(command), "sed -i '%s' %s", edit, world.config);
    assert_int_equal(system(command), 0); /* NOLINT(bugprone-command-processor) */
    token_world_start(&world);
    assert_int_equal(connect_node(state), 0);
}

static void without_spare_workers_all_takes_the_main_door(void **state)
{
    restart_with(state, "$a spare_workers: 0");
    assert_false(spare_workers_tick(&spare, true, now_ms));
    assert_false(spare_workers_tick(&spare, true, now_ms));
    assert_false(spare_workers_tick(&spare, true, now_ms + SPARE_RETRY_MS - 1));
    assert_null(spare.spare);
    assert_true(takes_main_door(&spare.priority_token, sign()));
    UNTIL(answered == 1)
    assert_int_equal(workers(), 2);
}

/* Its side door's is longer than any that a configuration may name. */
static void the_longest_socket_has_spare_workers_too(void **state)
{
    static char path[101];
    char edit[256];
    int folder_len = snprintf(path, sizeof(path), "%s/", world.folder);
    memset(path + folder_len, 's', sizeof(path) - 1 - (size_t)folder_len);
    (void)snprintf(edit, sizeof(edit), "s|^socket: .*|socket: %s|; /^spare/d", path);
    socket_path = path;
    restart_with(state, edit);
    UNTIL(spare_workers_tick(&spare, true, now_ms))
    assert_int_equal(workers(), 4);
}

static bool is_gone(pid_t pid)
{
    return kill(pid, 0) != 0;
}

/* Two that had 100 each, and took turns, would both be there until the 199th. */
static void workers_do_not_leave_together(void **state)
{
    pid_t first[2];
    restart_with(state, "$a requests: 100");
    assert_int_equal(token_world_workers(&world, first, 2), 2);
    for (unsigned i = 1; i < 100 + 50; i++) {
        assert_true(takes_main_door(&spare.token, sign()));
        UNTIL(answered == i)
    }
    UNTIL(is_gone(first[0]) || is_gone(first[1]))
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(spare_workers_come_with_a_flood_and_serve_all_but_it, connect_node,
                                        disconnect_node),
        cmocka_unit_test_setup_teardown(without_spare_workers_all_takes_the_main_door, connect_node, disconnect_node),
        cmocka_unit_test_setup_teardown(the_longest_socket_has_spare_workers_too, connect_node, disconnect_node),
        cmocka_unit_test_setup_teardown(workers_do_not_leave_together, connect_node, disconnect_node),
    };
    int rc = case_begin(argc, argv);
    return rc != 0 ? rc : cmocka_run_group_tests(tests, case_start, case_end);
}
