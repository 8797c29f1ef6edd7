/* mesh_frontier_test: is everything that this node holds of others written into its log, sooner or later? */
#include "tests/lib/mesh_world.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

static struct mesh_world w;
static uint8_t session[HELLO_SESSION_LEN]; /* of n2 here */

static int teardown(void **state)
{
    (void)state;
    mesh_world_close(&w);
    return 0;
}

static int setup(void **state)
{
    (void)state;
    alarm(300);
    mesh_world_prepare(&w, 4);
    return 0;
}

static int setup_many(void **state)
{
    (void)state;
    alarm(300);
    mesh_world_prepare(&w, MESH_WORLD_NODES);
    return 0;
}

static uint64_t listed(size_t node)
{
    return logs_find(w.mesh, bytes_str(w.author[node].name))->listed.size;
}

static size_t count_listed(uint64_t size)
{
    size_t count = 0;
    for (size_t i = 1; i < w.count; i++)
        count += listed(i) == size;
    return count;
}

/* The log takes no entry yet: what came meanwhile is written when it does. */
static void what_the_log_refuses_is_written_later(void **state)
{
    (void)state;
    mesh_world_start(&w);
    while (!w.is_ready)
        mesh_world_pass(&w, MESH_TICK_MS);
    mesh_world_session(&w, 1, session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[2], 0, 5, 5), GOSSIP_STORED);
    mesh_world_pass(&w, 3000);
    assert_int_equal(listed(2), 0);
    node_log_open(w.log.log);
    mesh_world_pass(&w, 1200);
    assert_int_equal(listed(2), 5);
}

static void news_waits_for_the_configured_time(void **state)
{
    w.config.frontier_s = 10;
    what_the_log_refuses_is_written_later(state); /* after a second, all the same */
    assert_int_equal(mesh_world_push(&w, session, &w.author[2], 5, 7, 7), GOSSIP_STORED);
    mesh_world_pass(&w, 8000);
    assert_int_equal(listed(2), 5);
    mesh_world_pass(&w, 2200);
    assert_int_equal(listed(2), 7);
}

static void push_all(uint64_t from, uint64_t to)
{
    for (size_t i = 1; i < w.count; i++) {
        assert_int_equal(mesh_world_push(&w, session, &w.author[i], from, to, to), GOSSIP_STORED);
        w.log.monotonic_ms += 100; /* as fast as one peer may */
    }
}

/* More logs change than one entry names; then all change again before the rest was named. */
static void who_does_not_fit_has_its_turn(void **state)
{
    (void)state;
    w.config.frontier_s = 60; /* the rest does not wait for that */
    mesh_world_start(&w);
    mesh_world_ready(&w);
    mesh_world_session(&w, 1, session);
    w.mesh->frontier_writing = true; /* not while they come */
    push_all(0, 3);
    w.mesh->frontier_writing = false;
    w.mesh->frontier_ms = 0;
    mesh_world_pass(&w, MESH_TICK_MS);
    mesh_world_pass(&w, 200);
    assert_int_equal(count_listed(3), MESH_FRONTIER_ITEMS);
    w.mesh->frontier_writing = true;
    push_all(3, 4);
    w.mesh->frontier_writing = false;
    w.mesh->frontier_ms = 0;
    mesh_world_pass(&w, 200);
    assert_int_equal(count_listed(0), 0); /* the rest came first */
    mesh_world_pass(&w, 1000);
    assert_int_equal(count_listed(4), w.count - 1);
}

static void a_large_network_does_not_answer_a_single_walk(void **state)
{
    (void)state;
    w.config.frontier_s = 1;
    mesh_world_start(&w);
    mesh_world_ready(&w);
    mesh_world_session(&w, 1, session);
    assert_int_equal(mesh_world_push(&w, session, &w.author[2], 0, 4, 4), GOSSIP_STORED);
    mesh_world_pass(&w, 2000);
    assert_int_equal(listed(2), 0);
    w.log.monotonic_ms += 58000; /* but nothing waits for ever */
    mesh_world_pass(&w, 200);
    assert_int_equal(listed(2), 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(news_waits_for_the_configured_time, setup, teardown),
        cmocka_unit_test_setup_teardown(what_the_log_refuses_is_written_later, setup, teardown),
        cmocka_unit_test_setup_teardown(who_does_not_fit_has_its_turn, setup_many, teardown),
        cmocka_unit_test_setup_teardown(a_large_network_does_not_answer_a_single_walk, setup_many, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
