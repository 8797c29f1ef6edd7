/* story_race: several sessions, of one device and of several, want the last units of a quota on one node.
 *
 * The policy allows two grants per device and three in all, per member and window of 17 s. The
 * node crashes at every point of the race; random seeds also send six sessions of three devices
 * at n1. The oracle counts GRANT entries by their own times; the workloads say whose they are. */
#include "tests/sim/story.h"

#define TAKEN_MS 2000u /* long enough for every contender to be served or refused many times */

/* n1 serves and holds the scarce policy and its envelope. */
static struct sim *race_world(void)
{
    struct sim *s = story_world(1);
    sim_node_give(s->node[0], s->cast->scarce_policy->note);
    sim_node_give(s->node[0], s->cast->scarce_envelope->note);
    sim_run(s, 200);
    return s;
}

static struct workload *contender(struct sim *s, unsigned device)
{
    struct workload *w = workload_new(
        s, (struct workload_settings){
               .device = device, .pinned = true, .stages = 1, .stubborn = true, .pause_ms = 100, .scarce = true});
    workload_start(w);
    return w;
}

static void served(struct sim *s, unsigned device)
{
    if (!sim_until(s, workload_opened(contender(s, device)), TAKEN_MS))
        story_fail(s, "there are units, and nobody gets one");
}

static unsigned opened(const struct sim *s)
{
    unsigned count = 0;
    for (unsigned i = 0; i < s->workload_count; i++)
        count += *workload_opened(s->workload[i]);
    return count;
}

/* In this window so many have a grant, and whoever has one has its answer. */
static void holds(struct sim *s, unsigned grants)
{
    assert_int_equal(oracle_counts(s->oracle).grants, grants);
    assert_int_equal(disk_count(s->node[0]->disk, STORE_GRANTS), grants);
    assert_int_equal(opened(s), grants);
}

static void to_next_window(struct sim *s)
{
    sim_run(s, CAST_SCARCE_WINDOW_MS - (CAST_T0_MS + s->now_ms) % CAST_SCARCE_WINDOW_MS);
}

/* ---- who gets one */

/* All sessions at once: as many as there are units, the others when the next window comes. */
static void test_one_device(void **state)
{
    struct sim *s = race_world();
    (void)state;
    for (unsigned i = 0; i < 5; i++)
        (void)contender(s, 0);
    for (unsigned window = 1; window <= 3; window++) {
        sim_run(s, TAKEN_MS);
        holds(s, window < 3 ? window * CAST_SCARCE_EACH : 5);
        if (window < 3)
            assert_int_equal(oracle_last_denial(s->oracle), ERR_QUOTA);
        to_next_window(s);
    }
    assert_int_equal(oracle_counts(s->oracle).reissues, 0);
    story_end(s);
}

static void test_several_devices(void **state)
{
    struct sim *s = race_world();
    (void)state;
    for (unsigned i = 0; i < 6; i++)
        (void)contender(s, i);
    sim_run(s, TAKEN_MS);
    holds(s, CAST_SCARCE_ALL);
    assert_int_equal(oracle_last_denial(s->oracle), ERR_QUOTA);
    to_next_window(s);
    sim_run(s, TAKEN_MS);
    holds(s, 2 * CAST_SCARCE_ALL);
    story_end(s);
}

/* ---- the last unit: one wins, whatever happens to the node meanwhile */

/* One unit is left, of one device's or of all together; then several come at once. */
static void race_for_the_last(struct sim *s, bool one_device)
{
    if (one_device) {
        served(s, 0);
        for (unsigned i = 0; i < 4; i++)
            (void)contender(s, 0);
    } else {
        for (unsigned i = 0; i + 1 < CAST_SCARCE_ALL; i++)
            served(s, i);
        for (unsigned i = CAST_SCARCE_ALL - 1; i < SIM_WORKLOADS_MAX; i++)
            (void)contender(s, i);
    }
}

static void test_last_unit(void **state)
{
    (void)state;
    for (unsigned one = 0; one < 2; one++) {
        struct sim *s = race_world();
        race_for_the_last(s, one);
        sim_run(s, TAKEN_MS);
        holds(s, one ? CAST_SCARCE_EACH : CAST_SCARCE_ALL);
        assert_int_equal(oracle_counts(s->oracle).last_units, 1);
        story_end(s);
    }
}

/* The winner of before comes back and gets the same answer; nobody else gets one for it. */
static void crash_at(enum point p, bool one_device)
{
    struct sim *s = race_world();
    unsigned all = one_device ? CAST_SCARCE_EACH : CAST_SCARCE_ALL;
    race_for_the_last(s, one_device);
    STORY_ARM(s, 0, p, true);
    while (s->fault.armed && s->now_ms < TAKEN_MS)
        (void)sim_step(s);
    assert_int_equal(s->node[0]->crashes, 1);
    assert_int_equal(oracle_counts(s->oracle).grants, p >= POINT_COMMITTED ? all : all - 1);
    sim_run(s, TAKEN_MS);
    holds(s, all);
    assert_int_equal(oracle_counts(s->oracle).reissues, p >= POINT_COMMITTED ? 1 : 0);
    assert_int_equal(oracle_counts(s->oracle).last_units, 1);
    story_end(s);
}

static void test_crash(void **state)
{
    (void)state;
    for (enum point p = 0; p < POINT_COUNT; p++) {
        crash_at(p, true);
        crash_at(p, false);
    }
}

int stories_race(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_device),
        cmocka_unit_test(test_several_devices),
        cmocka_unit_test(test_last_unit),
        cmocka_unit_test(test_crash),
    };
    return cmocka_run_group_tests_name("races for a quota", tests, NULL, NULL);
}
