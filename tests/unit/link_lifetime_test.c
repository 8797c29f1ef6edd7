/* link_lifetime_test: a later node computes a link's expiry itself, whatever the link's issuer wrote. */
#include "common/admission/link_expiry.h"
#include "common/base/clock.h"
#include "common/factors/approvals.h"
#include "common/factors/network.h"
#include "common/factors/time.h"
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define MINUTE_MS UINT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define MIDNIGHT_MS (UINT64_C(20000) * 24 * HOUR_MS)
#define CHAIN_END_MS (MIDNIGHT_MS + 48 * HOUR_MS)
#define AT(hour) (MIDNIGHT_MS + (hour)*HOUR_MS)

static const struct time_terms day = {.days = 0x7f, .from_minute = 9 * 60, .to_minute = 17 * 60};
static const struct time_terms evening = {.days = 0x7f, .from_minute = 17 * 60, .to_minute = 2 * 60};
static const struct approvals_terms hourly = {.count = 1, .within_ms = HOUR_MS};
static const struct factor by_day = {.kind = FACTOR_LEAF, .type = &time_factor, .terms = &day};
static const struct factor by_evening = {.kind = FACTOR_LEAF, .type = &time_factor, .terms = &evening};
static const struct factor people = {.kind = FACTOR_LEAF, .type = &approvals_factor, .terms = &hourly};
static const struct factor place = {.kind = FACTOR_LEAF, .type = &network_factor};

static struct factor either(struct factor a, struct factor b)
{
    static struct factor children[2];
    children[0] = a;
    children[1] = b;
    return (struct factor){.kind = FACTOR_ANY, .children = children, .child_count = 2};
}

/* The end of a link of the first stage that claims to last as long as the chain. met: the one factor that it names. */
static uint64_t end_of(struct factor first, struct factor last, const char *met, uint64_t issued_ms)
{
    struct policy_stage stages[] = {{.name = "first", .factors = first}, {.name = "last", .factors = last}};
    struct policy_template way = {.stages = stages, .stage_count = 2};
    const struct document policy = {.policy = {.templates = &way, .template_count = 1}};
    const struct document chain = {.expires_ms = CHAIN_END_MS};
    const struct link_expiry_walk walk = {.policy = &policy, .chain = &chain};
    struct msg_factor factor = {bytes_str(met)};
    struct msg_approver alice = {.name = bytes_str("alice")};
    const bool is_approved = strcmp(met, "approvals") == 0;
    const struct message body = {
        .type = MESSAGE_LINK_BODY,
        .link_body = {.stage = 1, .factors = {&factor, 1}, .issued_ms = issued_ms, .not_after_ms = CHAIN_END_MS}};
    const struct message entry = {.type = MESSAGE_ENTRY,
                                  .entry = {.type = ENTRY_GRANT, .approvers = {&alice, is_approved}}};
    struct buf body_bytes, entry_bytes;
    uint64_t end_ms = 0;
    buf_init(&body_bytes, 1024);
    buf_init(&entry_bytes, 1024);
    assert_int_equal(message_pack(&body, &body_bytes, NULL), 0);
    assert_int_equal(message_pack(&entry, &entry_bytes, NULL), 0);
    const struct msg_link link = {.body = buf_view(&body_bytes), .entry = buf_view(&entry_bytes)};
    assert_int_equal(link_expiry_check(&walk, &link, 1, MIDNIGHT_MS, &end_ms, NULL), 0);
    assert_int_equal(link_expiry_check(&walk, &link, 1, end_ms - 1, NULL, NULL), 0);
    if (end_ms < CHAIN_END_MS)
        assert_int_equal(link_expiry_check(&walk, &link, 1, end_ms, NULL, NULL),
                         is_approved ? ERR_APPROVALS : ERR_TIME);
    buf_done(&body_bytes);
    buf_done(&entry_bytes);
    return end_ms;
}

static void test_approvals(void **state)
{
    (void)state;
    assert_int_equal(end_of(people, place, "approvals", AT(10)), AT(11) + CLOCK_SKEW_MS);
    assert_int_equal(end_of(people, people, "approvals", AT(10)), AT(12) + CLOCK_SKEW_MS);
    assert_int_equal(end_of(people, people, "approvals", AT(47)), CHAIN_END_MS);
    assert_int_equal(end_of(either(by_day, people), place, "approvals", AT(20)), AT(21) + CLOCK_SKEW_MS);
    assert_int_equal(end_of(either(place, people), place, "network", AT(10)), CHAIN_END_MS);
}

static void test_windows(void **state)
{
    (void)state;
    assert_int_equal(end_of(by_day, place, "time", AT(10)), AT(17));
    assert_int_equal(end_of(by_day, people, "time", AT(10)), AT(18));
    assert_int_equal(end_of(either(by_day, by_evening), place, "time", AT(10)), AT(26));
    assert_int_equal(end_of(either(by_day, people), place, "time", AT(10)), AT(17));
    assert_int_equal(end_of(either(by_day, place), place, "time", AT(10)), AT(17));
    assert_int_equal(end_of(either(by_day, place), place, "network", AT(10)), CHAIN_END_MS);
    assert_int_equal(end_of(by_day, place, "time", AT(20)), AT(20)); /* granted outside the window */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_approvals), cmocka_unit_test(test_windows)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
