/* repair_request_test: a repair leaves the token to walks, works for a bounded time, and runs one request at a time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/repair_world.h"
#include <unistd.h>

#define SLOTS 3u
#define WORK_MS 100u

static struct repair_world world;
static struct msg_repair_slot slots[SLOTS];
static struct msg_factor member;
static struct msg_repair_ask ask;

/* Afterwards `ask` is a MOVE with the node's own agreement. */
static int agree(void **state)
{
    (void)state;
    repair_world_open(&world);
    member.name = bytes_str("n1");
    for (size_t i = 0; i < SLOTS; i++)
        slots[i] = (struct msg_repair_slot){.envelope_hash = BYTES_OF(world.envelope_hash), .stage = 1, .slot = 3};
    ask = (struct msg_repair_ask){.step = REPAIR_ACTION_AGREE,
                                  .replaced = bytes_str("gone"),
                                  .successor = bytes_str("n3"),
                                  .members = {&member, 1},
                                  .slots = {slots, SLOTS}};
    assert_int_equal(repair_world_ask(&world, LOGIN_PUBLISH, &ask), 0);
    const struct msg_repair_result *first = world.answer->repair_answer.results.at;
    if (world.agreed == NULL)
        fail_msg("%.*s", (int)first->text.len, (const char *)first->text.p);
    ask.step = REPAIR_ACTION_MOVE;
    ask.proofs.at = &world.agreed->repair_answer.proof;
    ask.proofs.count = 1;
    world.work_ms = WORK_MS;
    return 0;
}

static int close_world(void **state)
{
    (void)state;
    repair_world_close(&world);
    return 0;
}

/* Lets the request's timer fire several times. The node's clock stands still meanwhile. */
static void run_timers(void)
{
    for (unsigned i = 0; i < 10; i++) {
        (void)usleep(3000);
        world_run_some(&world.visit.log, 2);
    }
}

static void an_idle_token_gets_all_slots_without_a_pause(void **state)
{
    (void)state;
    assert_int_equal(repair_world_ask(&world, LOGIN_PUBLISH, &ask), 0);
    assert_int_equal(world.transfer_count, SLOTS);
}

static void walks_come_first_but_do_not_stop_a_repair(void **state)
{
    (void)state;
    struct queue_load *walks = &world.visit.visits.queue.load[RESOURCE_TOKEN];
    walks->served = 1;
    assert_int_equal(repair_world_start(&world, LOGIN_PUBLISH, &ask), 0);
    world_until_count(&world.visit.log, &world.transfer_count, 1);
    run_timers();
    world.visit.log.monotonic_ms += REPAIR_YIELD * WORK_MS - 1;
    run_timers();
    assert_int_equal(world.transfer_count, 1);
    world.visit.log.monotonic_ms += WORK_MS;
    world_until_count(&world.visit.log, &world.transfer_count, 2);
    run_timers();
    assert_int_equal(world.transfer_count, 2);
    assert_int_equal(repair_world_start(&world, LOGIN_PUBLISH, &ask), ERR_BUSY);
    walks->served = 0;
    world_until_count(&world.visit.log, &world.answer_count, 2);
    assert_int_equal(world.transfer_count, SLOTS);
}

static void a_slow_token_leaves_the_rest_for_another_request(void **state)
{
    (void)state;
    world.work_ms = REPAIR_WORK_MS / 2;
    assert_int_equal(repair_world_ask(&world, LOGIN_PUBLISH, &ask), 0);
    const struct msg_repair_result *results = world.answer->repair_answer.results.at;
    assert_int_equal(world.transfer_count, 2);
    assert_int_equal(results[1].code, 0);
    assert_int_equal(results[2].code, err_wire(ERR_BUSY));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_idle_token_gets_all_slots_without_a_pause, agree, close_world),
        cmocka_unit_test_setup_teardown(walks_come_first_but_do_not_stop_a_repair, agree, close_world),
        cmocka_unit_test_setup_teardown(a_slow_token_leaves_the_rest_for_another_request, agree, close_world),
    };
    return secret_setup(NULL) != 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
