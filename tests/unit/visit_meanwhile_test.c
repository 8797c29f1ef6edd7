/* visit_meanwhile_test: documents and the clock change while a visit is under way. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/release/visit_inside.h"
#include "tests/lib/visit_case.h"
#include <stdlib.h>

/* ---- revocation, halts, expiry against the hand-over */

static void revoked_device_at_hand_over(void **state)
{
    (void)state;
    case_hold_at_token();
    visit_world_status(&world, "revocations:", "  - {kind: device, id: web-1}\n");
    case_refused_at_hand_over(ERR_REVOKED);
}

/* devices/fleet_test.py gets the name from a certificate, but cannot hold a visit at the token. */
static void revoked_machine_at_hand_over(void **state)
{
    (void)state;
    case_hold_at_token();
    WORDS_COPY(world.visits.first->machines[1], "web-7.525544ad73df");
    visit_world_status(&world, "revocations:", "  - {kind: device, id: web-7.525544ad73df}\n");
    case_refused_at_hand_over(ERR_REVOKED);
}

/* A stored inventory may have a workload whose name has the form of a machine's. Its digits say nothing about a TPM. */
static void revoked_workload_with_the_digits_of_a_machine(void **)
{
    char *half = network_replace(world.net.inventory_text, "\nversion: 1\n", "\nversion: 2\n");
    char *text = network_replace(half, "  - id: web-2\n", "  - id: web-2.525544ad73df\n");
    case_hold_at_token();
    WORDS_COPY(world.visits.first->machines[0], "web-7.525544ad73df");
    visit_world_offer(&world, text, KEY_BIT(KEY_INVENTORY) | KEYS_ROOT);
    visit_world_status(&world, "revocations:", "  - {kind: device, id: web-2.525544ad73df}\n");
    free(half);
    free(text);

    visit_world_answer(&world);
    guest_await(&w1, 2);
    assert_int_equal(w1.last, MESSAGE_RELEASE);
}

static void halted_at_hand_over(void **state)
{
    (void)state;
    case_hold_at_token();
    visit_world_status(&world, "halts:", "  - {network: halted}\n");
    case_refused_at_hand_over(ERR_HALTED);
}

/* The status names version 2 now, beside the hash of version 1. */
static void superseded_policy_at_hand_over(void **state)
{
    (void)state;
    char *half = network_replace(world.status_text, "\nversion: 1\n", "\nversion: 2\n");
    char *text = network_replace(half, "db-policy\n    version: 1\n", "db-policy\n    version: 2\n");
    case_hold_at_token();
    visit_world_offer(&world, text, KEY_BIT(KEY_STATUS));
    free(half);
    free(text);
    case_refused_at_hand_over(ERR_STALE);
}

static void unenrolled_at_hand_over(void **state)
{
    (void)state;
    char *half = network_replace(world.net.inventory_text, "\nversion: 1\n", "\nversion: 2\n");
    char *text = network_replace(half, "  - id: web-1\n", "  - id: web-3\n");
    char *key = network_replace(text, "0101010101010101010101010101010101010101010101010101010101010101",
                                "0505050505050505050505050505050505050505050505050505050505050505");
    case_hold_at_token();
    visit_world_offer(&world, key, KEY_BIT(KEY_INVENTORY) | KEYS_ROOT);
    free(half);
    free(text);
    free(key);
    case_refused_at_hand_over(ERR_DEVICE);
}

/* The refusal names the device by the inventory of now: that of Begin is gone, and what it said of the device with it.
 */
static void renamed_and_halted_at_hand_over(void **state)
{
    (void)state;
    char *half = network_replace(world.net.inventory_text, "\nversion: 1\n", "\nversion: 2\n");
    char *text = network_replace(half, "  - id: web-1\n", "  - id: web-3\n");
    case_hold_at_token();
    visit_world_offer(&world, text, KEY_BIT(KEY_INVENTORY) | KEYS_ROOT);
    visit_world_status(&world, "halts:", "  - {network: halted}\n");
    free(half);
    free(text);
    case_refused_at_hand_over(ERR_HALTED);
    struct message *m = case_explanation(&w1);
    assert_true(bytes_is(m->explain.device, "web-3"));
    message_free(m);
}

/* A new root: policies are KEY_OTHER's business now. The status of before still names the one that the visit holds. */
static void replace_policy_key(void)
{
    char *half = network_replace(world.net.root_text, "\nversion: 1\n", "\nversion: 2\n");
    struct buf from, to;
    buf_init(&from, 512);
    buf_init(&to, 512);
    note_key_text(&world.net.vkey[KEY_POLICY], &from);
    note_key_text(&world.net.vkey[KEY_OTHER], &to);
    char *text = network_replace(half, buf_cstr(&from), buf_cstr(&to));
    visit_world_offer(&world, text, KEYS_ROOT);
    buf_done(&from);
    buf_done(&to);
    free(half);
    free(text);
}

static void policy_thrown_out_before_hand_over(void **state)
{
    (void)state;
    case_hold_at_token();
    replace_policy_key();
    case_refused_at_hand_over(ERR_POLICY);
}

/* The same text, another document on the shelf. */
static void policy_signed_anew_before_hand_over(void **state)
{
    (void)state;
    case_hold_at_token();
    replace_policy_key();
    visit_world_offer(&world, world.policy_text, KEY_BIT(KEY_OTHER) | KEY_BIT(KEY_OWNER));
    visit_world_answer(&world);
    guest_await(&w1, 2);
    assert_int_equal(w1.last, MESSAGE_RELEASE);
}

static void certificate_expires_before_hand_over(void **state)
{
    (void)state;
    w1.peer.not_after_ms = NETWORK_NOW_MS + 60000;
    case_hold_at_token();
    world.log.now_ms += 60000;
    case_refused_at_hand_over(ERR_TLS);
}

static void policy_expires_before_hand_over(void **state)
{
    (void)state;
    case_hold_at_token();
    world.log.now_ms = world.chain->expires_ms;
    case_refused_at_hand_over(ERR_EXPIRED);
}

static void revoked_between_challenge_and_attest(void **state)
{
    (void)state;
    guest_begin(&w1);
    guest_await(&w1, 1);
    visit_world_status(&world, "revocations:", "  - {kind: device, id: web-1}\n");
    guest_attest(&w1);
    guest_await(&w1, 2);
    assert_int_equal(w1.code, ERR_REVOKED);
    assert_int_equal(world.releases_asked, 0); /* and no grant was made for nothing */
}

/* ---- the clock */

static void seconds_pass(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        world_tick(&world.log, 1000);
        node_watch(&world.node);
    }
}

#define HOUR_MS 3600000u

/* What was written while it was ahead keeps nobody from working afterwards. */
static void a_clock_that_was_ahead_for_seconds(void **state)
{
    (void)state;
    seconds_pass(1);
    guest_walk(&w1);
    world.log.now_ms += HOUR_MS;
    seconds_pass(10);
    guest_begin(&w2);
    guest_await(&w2, 1);
    assert_int_equal(w2.code, ERR_CLOCK);
    assert_int_equal(w2.denial_id_len, DENIAL_ID_LEN); /* written down, with a time that has passed */
    assert_int_equal(node_log_last_time(world.log.log), NETWORK_NOW_MS + 1000);
    world.log.now_ms -= HOUR_MS;
    seconds_pass(1);
    assert_int_equal(guest_walk(&w2), MESSAGE_RELEASE);
    assert_int_equal(node_log_last_time(world.log.log), NETWORK_NOW_MS + 12000);
}

static void a_clock_jumps_while_the_token_works(void **state)
{
    (void)state;
    seconds_pass(1);
    world.token_holds = true;
    guest_begin(&w1);
    guest_await(&w1, 1);
    guest_attest(&w1);
    visit_world_asked(&world);
    world.log.now_ms += HOUR_MS;
    visit_world_answer(&world);
    guest_await(&w1, 2);
    assert_int_equal(w1.code, ERR_CLOCK);
    assert_true(node_log_last_time(world.log.log) <= NETWORK_NOW_MS + 1000);
}

static void a_clock_is_set_right(void **state)
{
    (void)state;
    seconds_pass(1);
    world.log.now_ms += CLOCK_SKEW_MS + 1000;
    seconds_pass(CLOCK_SETTLE_MS / 1000);
    guest_begin(&w1);
    guest_await(&w1, 1);
    assert_int_equal(w1.code, ERR_CLOCK);
    seconds_pass(1);
    assert_int_equal(guest_walk(&w1), MESSAGE_RELEASE);
}

/* Once the newest status has expired refusals are written, but the ledger's time stands still. */
static void nothing_is_dated_beyond_the_newest_status(void **state)
{
    (void)state;
    guest_walk(&w1);
    uint64_t last_ms = node_log_last_time(world.log.log);
    world.log.monotonic_ms += world.status->expires_ms - world.log.now_ms;
    world.log.now_ms = world.status->expires_ms;
    guest_begin(&w2);
    guest_await(&w2, 1);
    assert_int_equal(w2.code, ERR_STATUS);
    assert_int_equal(w2.denial_id_len, DENIAL_ID_LEN);
    assert_int_equal(node_log_last_time(world.log.log), last_ms);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(revoked_device_at_hand_over),
        STORY(revoked_machine_at_hand_over),
        STORY(revoked_workload_with_the_digits_of_a_machine),
        STORY(halted_at_hand_over),
        STORY(superseded_policy_at_hand_over),
        STORY(unenrolled_at_hand_over),
        STORY(renamed_and_halted_at_hand_over),
        STORY(policy_thrown_out_before_hand_over),
        STORY(policy_signed_anew_before_hand_over),
        STORY(certificate_expires_before_hand_over),
        STORY(policy_expires_before_hand_over),
        STORY(revoked_between_challenge_and_attest),
        STORY(a_clock_that_was_ahead_for_seconds),
        STORY(a_clock_jumps_while_the_token_works),
        STORY(a_clock_is_set_right),
        STORY(nothing_is_dated_beyond_the_newest_status),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
