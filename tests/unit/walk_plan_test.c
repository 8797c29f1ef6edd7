/* walk_plan_test: which member of a stage is asked when, told as stories with the time in ms. */
#include "orchestrator/walk/plan.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
/* after the above */
#include <cmocka.h>

#define T0 1000000u

static struct plan plan;
static char story[4096];

static void begin(unsigned need, unsigned count)
{
    story[0] = '\0';
    plan_init(&plan, need, count, T0);
}

static void note(const char *format, ...) __attribute__((format(printf, 1, 2)));
static void note(const char *format, ...)
{
    va_list args;
    size_t used = strlen(story);
    va_start(args, format);
    vsnprintf(story + used, sizeof(story) - used, format, args);
    va_end(args);
}

/* Everything that is to do at this time; members count from 1 in stories. */
static enum plan_verb at(uint64_t ms)
{
    for (;;) {
        struct plan_action a = plan_next(&plan, T0 + ms);
        switch (a.verb) {
        case PLAN_START:
            note("%d start %u\n", (int)ms, a.member + 1);
            break;
        case PLAN_STOP:
            note("%d stop %u\n", (int)ms, a.member + 1);
            break;
        case PLAN_RECALL:
            note("%d recall %u\n", (int)ms, a.member + 1);
            break;
        case PLAN_APPROVALS:
            note("%d people\n", (int)ms);
            return a.verb;
        case PLAN_DONE:
            note("%d done\n", (int)ms);
            return a.verb;
        case PLAN_OVER:
            note("%d over %s\n", (int)ms, err_name(a.code));
            return a.verb;
        case PLAN_WAIT:
            assert_true(a.wake_ms > T0 + ms);
            return a.verb;
        }
    }
}

/* Time passes with nothing but the plan's own wake-ups. */
static enum plan_verb until(uint64_t from, uint64_t to)
{
    uint64_t now = T0 + from;
    for (;;) {
        enum plan_verb v = at(now - T0);
        if (v != PLAN_WAIT)
            return v;
        uint64_t wake = plan_next(&plan, now).wake_ms;
        if (wake > T0 + to)
            return v;
        now = wake;
    }
}

static void got(uint64_t ms, unsigned member)
{
    plan_alive(&plan, member - 1, T0 + ms);
    plan_got(&plan, member - 1);
    at(ms);
}

static void failed(uint64_t ms, unsigned member, int code, bool denied)
{
    plan_failed(&plan, member - 1, code, denied, T0 + ms);
    at(ms);
}

static void test_first_members_at_once(void **state)
{
    (void)state;
    begin(2, 4);
    at(0);
    got(20, 2);
    got(30, 1);
    assert_string_equal(story, "0 start 1\n0 start 2\n30 done\n");
}

static void test_failure_starts_an_alternate(void **state)
{
    (void)state;
    begin(1, 3);
    at(0);
    failed(10, 1, ERR_COMMITMENT, false);
    got(40, 2);
    assert_string_equal(story, "0 start 1\n10 start 2\n40 done\n");
}

static void test_silence_starts_an_alternate(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    plan_alive(&plan, 0, T0 + 10);
    assert_int_equal(until(10, 1100), PLAN_WAIT);
    got(1120, 1); /* the slow one still counts */
    assert_string_equal(story, "0 start 1\n1010 start 2\n1120 done\n");
}

static void test_with_little_time_alternates_start_sooner(void **state)
{
    (void)state;
    begin(1, 2);
    plan_hasten(&plan, 60000); /* plenty */
    assert_int_equal(until(0, 499), PLAN_WAIT);
    assert_string_equal(story, "0 start 1\n");
    begin(1, 2);
    plan_hasten(&plan, 2000);
    assert_int_equal(until(0, 300), PLAN_WAIT);
    assert_string_equal(story, "0 start 1\n83 start 2\n");
}

static void test_signs_of_life_keep_alternates_away(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    plan_alive(&plan, 0, T0 + 400);
    assert_int_equal(until(400, 1300), PLAN_WAIT);
    plan_alive(&plan, 0, T0 + 1300);
    assert_int_equal(until(1300, 2200), PLAN_WAIT);
    assert_string_equal(story, "0 start 1\n");
    assert_int_equal(until(2300, 2400), PLAN_WAIT);
    assert_string_equal(story, "0 start 1\n2300 start 2\n");
}

static void test_nobody_answers(void **state)
{
    (void)state;
    begin(2, 4);
    assert_int_equal(until(0, 10000), PLAN_OVER);
    assert_string_equal(story, "0 start 1\n0 start 2\n500 start 3\n500 start 4\n"
                               "4500 stop 1\n4500 stop 2\n4500 stop 3\n4500 stop 4\n4500 over unavailable\n");
}

static void test_unreachable_members_are_tried_again(void **state)
{
    (void)state;
    begin(1, 1);
    at(0);
    failed(1, 1, ERR_CLOSED, false);
    assert_int_equal(until(1, 401), PLAN_WAIT);
    failed(402, 1, ERR_CLOSED, false);
    assert_int_equal(until(402, 1202), PLAN_WAIT);
    failed(1203, 1, ERR_CLOSED, false);
    assert_string_equal(story, "0 start 1\n401 start 1\n1202 start 1\n1203 over unavailable\n");
}

/* At boot: whoever is asked, this host has no network yet. Only the walk's deadline ends that. */
static void test_without_a_network_members_are_tried_until_there_is_one(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    for (unsigned ms = 1; ms < 20000; ms += 200) {
        for (unsigned i = 1; i <= 2; i++)
            if (plan.members[i - 1].state == PLAN_RUNNING)
                failed(ms, i, ERR_UNAVAILABLE, false);
        assert_int_equal(at(ms), PLAN_WAIT);
    }
    assert_int_equal(until(20000, 20400), PLAN_WAIT);
    assert_int_equal(plan.members[0].state, PLAN_RUNNING);
    story[0] = '\0';
    got(20500, 1);
    assert_string_equal(story, "20500 done\n");
}

/* That time does not count: once there is a network the stage begins anew, and who fails is tried again. */
static void test_time_without_a_network_does_not_count(void **state)
{
    (void)state;
    begin(2, 2);
    at(0);
    for (unsigned ms = 1; ms < 20000; ms += 200) {
        for (unsigned i = 1; i <= 2; i++)
            if (plan.members[i - 1].state == PLAN_RUNNING)
                failed(ms, i, ERR_UNAVAILABLE, false);
        assert_int_equal(at(ms), PLAN_WAIT);
    }
    assert_int_equal(until(20000, 20400), PLAN_WAIT);
    got(20500, 1);
    failed(20501, 2, ERR_CLOSED, false);
    assert_int_equal(until(20501, 21000), PLAN_WAIT);
    got(21001, 2);
    assert_int_equal(at(21001), PLAN_DONE);
}

/* One that answered differently: then there is a network, and the stage ends as always. */
static void test_one_member_out_of_reach_holds_no_stage_up(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    failed(1, 1, ERR_UNAVAILABLE, false);
    failed(2, 2, ERR_CLOSED, false);
    for (unsigned ms = 3; ms < 5000 && at(ms) == PLAN_WAIT; ms += 100) {
        if (plan.members[0].state == PLAN_RUNNING)
            plan_failed(&plan, 0, ERR_UNAVAILABLE, false, T0 + ms);
        if (plan.members[1].state == PLAN_RUNNING)
            plan_failed(&plan, 1, ERR_CLOSED, false, T0 + ms);
    }
    assert_non_null(strstr(story, "over unavailable\n"));
}

/* ---- members that are slow */

static void answered(uint64_t ms, unsigned member)
{
    plan_alive(&plan, member - 1, T0 + ms);
    plan_answered(&plan, member - 1);
    at(ms);
}

/* The member reports every 400 ms that it is working. */
static void works(uint64_t from, uint64_t to, unsigned member)
{
    for (uint64_t ms = from; ms < to; ms += 400) {
        plan_working(&plan, member - 1, T0 + ms);
        assert_int_equal(until(ms, ms + 399), PLAN_WAIT);
    }
}

static void test_a_member_that_has_answered_is_not_given_up(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    answered(10, 1);
    assert_int_equal(until(10, 29000), PLAN_WAIT);
    got(29000, 1);
    assert_string_equal(story, "0 start 1\n1010 start 2\n4500 stop 2\n29000 done\n");
}

static void test_a_member_that_has_only_connected_is_given_up(void **state)
{
    (void)state;
    begin(1, 1);
    at(0);
    plan_alive(&plan, 0, T0 + 10);
    assert_int_equal(until(10, 29000), PLAN_OVER);
    assert_string_equal(story, "0 start 1\n4500 stop 1\n4500 over unavailable\n");
}

static void test_a_stalled_stage_yields_to_another_walk(void **state)
{
    (void)state;
    begin(1, 1);
    at(0);
    answered(10, 1);
    assert_false(plan_is_stalled(&plan, T0 + 4499));
    assert_true(plan_is_stalled(&plan, T0 + 4500));
    plan.is_impatient = true;
    assert_int_equal(at(4500), PLAN_OVER);
    begin(1, 1);
    at(0);
    works(10, 6000, 1);
    assert_false(plan_is_stalled(&plan, T0 + 6000));
}

static void test_no_alternate_at_a_round_trip_of_400_ms(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    plan_round_trip(&plan, 400); /* known from TCP, before TLS is done */
    until(400, 799);
    answered(800, 1);
    until(800, 2399); /* a first sight of the envelope, the request, the mirrors, and one more trip */
    got(2400, 1);
    assert_string_equal(story, "0 start 1\n2400 done\n");
}

static void test_a_member_cannot_claim_an_endless_round_trip(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    plan_round_trip(&plan, 3600000);
    answered(10, 1);
    until(10, 3500);
    assert_string_equal(story, "0 start 1\n3010 start 2\n");
}

static void test_no_alternate_during_slow_quotes(void **state)
{
    (void)state;
    begin(2, 3);
    plan_hasten(&plan, 9000);
    at(0);
    for (unsigned i = 1; i <= 2; i++) {
        answered(10, i);
        plan_quoting(&plan, i - 1, T0 + 10, T0 + 10010);
    }
    until(10, 2400);
    answered(2400, 1);
    got(2500, 1);
    until(2500, 4800);
    answered(4800, 2);
    got(4900, 2);
    assert_string_equal(story, "0 start 1\n0 start 2\n4900 done\n");
}

static void test_a_slow_quote_takes_away_no_retry(void **state)
{
    (void)state;
    begin(1, 1);
    at(0);
    answered(10, 1);
    plan_quoting(&plan, 0, T0 + 10, T0 + 28010);
    until(10, 12010);
    answered(12010, 1);
    failed(12020, 1, ERR_CLOSED, false);
    until(12020, 12500);
    got(12500, 1);
    assert_int_equal(plan_quoting_ms(&plan, T0 + 12500), 12000);
    assert_string_equal(story, "0 start 1\n12420 start 1\n12500 done\n");
}

static void test_no_alternate_for_a_working_member(void **state)
{
    (void)state;
    begin(1, 3);
    plan_hasten(&plan, 30000);
    until(0, 500); /* the first is down */
    works(510, 9000, 2);
    got(9400, 2);
    assert_string_equal(story, "0 start 1\n500 start 2\n4500 stop 1\n9400 done\n");
}

static void test_a_working_member_that_hangs_gets_an_alternate(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    works(400, 1201, 1);
    until(1600, 2800);
    assert_string_equal(story, "0 start 1\n2700 start 2\n");
}

static void test_a_member_cannot_claim_to_work_for_ever(void **state)
{
    (void)state;
    begin(1, 3);
    plan_hasten(&plan, 30000);
    at(0);
    works(400, 12000, 1);
    assert_string_equal(story, "0 start 1\n10000 start 2\n10000 start 3\n11500 stop 2\n11500 stop 3\n");
}

static void test_a_missing_quorum_is_waited_for_and_is_no_denial(void **state)
{
    (void)state;
    begin(1, 1);
    at(0);
    for (uint64_t ms = 10; ms < 29000; ms += 1100) {
        plan_postpone(&plan, 0, ERR_QUORUM, 1000, T0 + ms);
        assert_int_equal(until(ms, ms + 1000), PLAN_WAIT);
        assert_int_equal(plan.members[0].state, PLAN_RUNNING);
    }
    assert_int_equal(plan_code(&plan, ERR_DEADLINE), ERR_QUORUM);
    assert_int_equal(err_exit(ERR_QUORUM), EXIT_UNAVAILABLE);
}

static void test_a_denial_outweighs_the_deadline(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    answered(10, 1);
    until(10, 1010);
    assert_int_equal(plan_code(&plan, ERR_DEADLINE), ERR_DEADLINE);
    failed(1020, 2, ERR_EVIDENCE, true);
    assert_int_equal(until(1020, 30000), PLAN_WAIT);
    assert_int_equal(plan_code(&plan, ERR_DEADLINE), ERR_EVIDENCE);
}

static void test_late_mirrors_get_a_second_chance(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    failed(10, 1, ERR_QUORUM, true);
    failed(20, 2, ERR_QUORUM, true);
    assert_int_equal(until(20, 410), PLAN_WAIT);
    got(430, 1);
    assert_string_equal(story, "0 start 1\n10 start 2\n410 start 1\n430 done\n");
}

static void test_two_final_denials_may_be_lies(void **state)
{
    (void)state;
    begin(1, 3);
    at(0);
    failed(15, 1, ERR_EVIDENCE, true);
    failed(30, 2, ERR_DEVICE, true);
    failed(45, 3, ERR_DEVICE, true);
    assert_string_equal(story, "0 start 1\n15 start 2\n30 start 3\n45 over evidence\n");
}

static void test_one_final_denial_may_be_a_lie(void **state)
{
    (void)state;
    begin(1, 3);
    at(0);
    failed(15, 1, ERR_EVIDENCE, true);
    failed(20, 2, ERR_UNAVAILABLE, false);
    got(40, 3);
    assert_string_equal(story, "0 start 1\n15 start 2\n20 start 3\n40 done\n");
}

static void test_a_spent_grant_may_be_a_lie(void **state)
{
    (void)state;
    begin(1, 3);
    at(0);
    failed(15, 1, ERR_REISSUE, true);
    assert_string_equal(story, "0 start 1\n15 start 2\n");
}

/* Nobody is left who could say otherwise. */
static void test_the_only_members_denial_ends_the_stage(void **state)
{
    (void)state;
    begin(2, 2);
    at(0);
    failed(15, 1, ERR_EVIDENCE, true);
    assert_string_equal(story, "0 start 1\n0 start 2\n15 over evidence\n");
}

static void test_expiry_is_a_matter_of_clocks(void **state)
{
    (void)state;
    begin(1, 3);
    at(0);
    failed(10, 1, ERR_EXPIRED, true);
    failed(20, 2, ERR_EXPIRED, true);
    got(40, 3);
    assert_string_equal(story, "0 start 1\n10 start 2\n20 start 3\n40 done\n");
}

static void test_those_already_asked_may_still_answer(void **state)
{
    (void)state;
    begin(1, 3);
    assert_int_equal(until(0, 500), PLAN_WAIT);
    failed(510, 1, ERR_DEVICE, true);
    got(520, 2);
    assert_string_equal(story, "0 start 1\n500 start 2\n520 done\n");
}

static void test_a_passing_denial_is_tried_elsewhere(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    failed(10, 1, ERR_QUOTA, true);
    failed(20, 2, ERR_QUOTA, true);
    assert_string_equal(story, "0 start 1\n10 start 2\n20 over quota\n");
}

static void test_a_wrong_answer_is_graver_than_silence(void **state)
{
    (void)state;
    begin(2, 2);
    at(0);
    failed(10, 1, ERR_COMMITMENT, false);
    assert_string_equal(story, "0 start 1\n0 start 2\n10 over commitment\n");
}

static void test_busy_members_are_waited_for(void **state)
{
    (void)state;
    begin(1, 1);
    at(0);
    for (uint64_t ms = 10; ms < 9000; ms += 1000) { /* far beyond the limit for silent ones */
        plan_busy(&plan, 0, 1000, T0 + ms);
        assert_int_equal(until(ms, ms + 1000), PLAN_WAIT);
    }
    got(9100, 1);
    assert_non_null(strstr(story, "9100 done\n"));
    assert_null(strstr(story, "over"));
}

static void test_busy_too_long_asks_somebody_else(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    plan_busy(&plan, 0, 2000, T0 + 10);
    assert_int_equal(until(10, 1600), PLAN_WAIT);
    assert_string_equal(story, "0 start 1\n1510 start 2\n");
}

static void test_a_member_that_was_down_is_asked_again_during_a_long_wait(void **state)
{
    (void)state;
    plan_init(&plan, 1, 3, T0);
    plan_busy(&plan, plan_next(&plan, T0).member, 1000, T0);
    uint64_t now = T0 + PLAN_LIMIT_MS;
    plan_failed(&plan, plan_next(&plan, now).member, ERR_REVOKED, true, now);
    plan_failed(&plan, plan_next(&plan, now).member, ERR_CLOSED, false, now);

    plan_revive(&plan, now);
    assert_int_equal(plan_next(&plan, now).member, 0);

    now += PLAN_REVIVE_MS;
    plan_busy(&plan, 0, 1000, now);
    plan_revive(&plan, now);
    assert_int_equal(plan_next(&plan, now).member, 2);
    assert_int_equal(plan.members[1].state, PLAN_FAILED);
}

static void test_of_two_busy_members_one_is_asked_at_a_time(void **state)
{
    (void)state;
    begin(1, 2);
    plan.is_overloaded = true;
    plan.patient_until_ms = T0 + 10000;
    at(0);
    plan_busy(&plan, 0, 2000, T0 + 10);
    until(10, 1600);
    plan_alive(&plan, 1, T0 + 1600);
    assert_int_equal(until(1600, 4500), PLAN_WAIT); /* the first is due at 2010 */
    assert_string_equal(story, "0 start 1\n1510 start 2\n");
    until(4500, 4700);
    assert_string_equal(story, "0 start 1\n1510 start 2\n4600 start 1\n");
}

static void test_a_crowd_is_waited_out(void **state)
{
    (void)state;
    begin(1, 2);
    plan.patient_until_ms = T0 + 10000;
    at(0);
    plan_postpone(&plan, 0, ERR_CLOSED, 300, T0 + 10);
    assert_int_equal(until(10, 9999), PLAN_WAIT);
    assert_string_equal(story, "0 start 1\n10 start 2\n510 start 1\n");
    assert_int_equal(until(9999, 10000), PLAN_OVER);
}

static void test_equal_members_are_asked_by_their_place(void **state)
{
    (void)state;
    begin(1, 3);
    plan.members[0].place = 2;
    plan.members[1].place = 1;
    plan.members[2].rank = 1;
    until(0, 1100);
    assert_string_equal(story, "0 start 2\n500 start 1\n1000 start 3\n");
}

static void test_an_alternate_that_is_not_needed_is_called_back(void **state)
{
    (void)state;
    begin(1, 2);
    assert_int_equal(until(0, 510), PLAN_WAIT);
    plan_alive(&plan, 0, T0 + 520);
    at(520);
    failed(530, 1, ERR_TOKEN, true);
    assert_string_equal(story, "0 start 1\n500 start 2\n520 recall 2\n530 start 2\n");
}

static void test_members_in_turn(void **state)
{
    (void)state;
    begin(2, 3);
    plan.in_turn = true;
    at(0);
    got(20, 1);
    failed(30, 2, ERR_DEVICE, true);
    got(50, 3);
    assert_string_equal(story, "0 start 1\n20 start 2\n30 start 3\n50 done\n");
}

/* Members 1 and 2 may serve together, and so may 3 and 4. */
static uint16_t pairs(void *arg, const uint8_t *members, unsigned count)
{
    (void)arg;
    for (unsigned i = 0; i < count; i++)
        if (memchr(members, members[i] ^ 1, count) != NULL)
            return (uint16_t)(3u << (members[i] & 2));
    return 0;
}

static void test_only_who_may_serve_together_complete_a_stage(void **state)
{
    (void)state;
    begin(2, 4);
    plan.rule = pairs;
    at(0);
    got(10, 1);
    failed(20, 2, ERR_DEVICE, true);
    got(30, 3);
    got(40, 4);
    assert_string_equal(story, "0 start 1\n0 start 2\n20 start 3\n20 start 4\n40 done\n");
    assert_int_not_equal(plan.members[0].state, PLAN_GOT);
    begin(2, 4);
    plan.rule = pairs;
    at(0);
    failed(10, 1, ERR_DEVICE, true);
    failed(20, 3, ERR_DEVICE, true);
    assert_string_equal(story, "0 start 1\n0 start 2\n10 start 3\n10 start 4\n20 over device\n");
}

static void test_people_are_asked_when_nothing_else_helps(void **state)
{
    (void)state;
    begin(1, 2);
    at(0);
    plan_pending(&plan, 0);
    assert_int_equal(at(10), PLAN_WAIT);
    failed(20, 2, ERR_CLOSED, false);
    plan_resume(&plan, T0 + 60000);
    at(60000);
    got(60010, 1);
    assert_string_equal(story, "0 start 1\n10 start 2\n20 people\n60000 start 1\n60010 done\n");
    begin(2, 2); /* nobody is called in for a stage that is lost anyway */
    at(0);
    plan_pending(&plan, 0);
    failed(10, 2, ERR_DEVICE, true);
    assert_string_equal(story, "0 start 1\n0 start 2\n10 over device\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_first_members_at_once),
        cmocka_unit_test(test_failure_starts_an_alternate),
        cmocka_unit_test(test_silence_starts_an_alternate),
        cmocka_unit_test(test_with_little_time_alternates_start_sooner),
        cmocka_unit_test(test_signs_of_life_keep_alternates_away),
        cmocka_unit_test(test_an_alternate_that_is_not_needed_is_called_back),
        cmocka_unit_test(test_members_in_turn),
        cmocka_unit_test(test_only_who_may_serve_together_complete_a_stage),
        cmocka_unit_test(test_people_are_asked_when_nothing_else_helps),
        cmocka_unit_test(test_nobody_answers),
        cmocka_unit_test(test_unreachable_members_are_tried_again),
        cmocka_unit_test(test_without_a_network_members_are_tried_until_there_is_one),
        cmocka_unit_test(test_time_without_a_network_does_not_count),
        cmocka_unit_test(test_one_member_out_of_reach_holds_no_stage_up),
        cmocka_unit_test(test_a_member_that_has_answered_is_not_given_up),
        cmocka_unit_test(test_a_member_that_has_only_connected_is_given_up),
        cmocka_unit_test(test_a_stalled_stage_yields_to_another_walk),
        cmocka_unit_test(test_no_alternate_at_a_round_trip_of_400_ms),
        cmocka_unit_test(test_a_member_cannot_claim_an_endless_round_trip),
        cmocka_unit_test(test_no_alternate_during_slow_quotes),
        cmocka_unit_test(test_a_slow_quote_takes_away_no_retry),
        cmocka_unit_test(test_no_alternate_for_a_working_member),
        cmocka_unit_test(test_a_working_member_that_hangs_gets_an_alternate),
        cmocka_unit_test(test_a_member_cannot_claim_to_work_for_ever),
        cmocka_unit_test(test_a_missing_quorum_is_waited_for_and_is_no_denial),
        cmocka_unit_test(test_a_denial_outweighs_the_deadline),
        cmocka_unit_test(test_late_mirrors_get_a_second_chance),
        cmocka_unit_test(test_two_final_denials_may_be_lies),
        cmocka_unit_test(test_one_final_denial_may_be_a_lie),
        cmocka_unit_test(test_a_spent_grant_may_be_a_lie),
        cmocka_unit_test(test_the_only_members_denial_ends_the_stage),
        cmocka_unit_test(test_expiry_is_a_matter_of_clocks),
        cmocka_unit_test(test_those_already_asked_may_still_answer),
        cmocka_unit_test(test_a_passing_denial_is_tried_elsewhere),
        cmocka_unit_test(test_a_wrong_answer_is_graver_than_silence),
        cmocka_unit_test(test_busy_members_are_waited_for),
        cmocka_unit_test(test_busy_too_long_asks_somebody_else),
        cmocka_unit_test(test_a_member_that_was_down_is_asked_again_during_a_long_wait),
        cmocka_unit_test(test_of_two_busy_members_one_is_asked_at_a_time),
        cmocka_unit_test(test_a_crowd_is_waited_out),
        cmocka_unit_test(test_equal_members_are_asked_by_their_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
