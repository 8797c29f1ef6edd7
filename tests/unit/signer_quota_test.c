/* signer_quota_test: an owner can neither fill the status nor have it signed without end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/documents/parts_build.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/commands/plan/signer/signer_quota.h"
#include <string.h>

static const uint8_t greedy[ED25519_PUBLIC_LEN] = {1}, other[ED25519_PUBLIC_LEN] = {2};

static void an_owner_waits_after_its_burst(void **state)
{
    static struct signer_quota q;
    const uint64_t start_ms = 5000;
    (void)state;
    for (unsigned i = 0; i < SIGNER_OWNER_BURST; i++)
        assert_true(signer_quota_take_status(&q, greedy, start_ms));
    assert_false(signer_quota_take_status(&q, greedy, start_ms + SIGNER_OWNER_INTERVAL_MS - 1));
    for (unsigned i = 0; i < 2 * SIGNER_PACED_OWNERS_MAX; i++) { /* these must not displace its entry */
        const uint8_t owner[ED25519_PUBLIC_LEN] = {2, (uint8_t)i, (uint8_t)(i >> 8)};
        assert_true(signer_quota_take_status(&q, owner, start_ms));
    }
    assert_true(signer_quota_take_status(&q, greedy, start_ms + SIGNER_OWNER_INTERVAL_MS));
    assert_false(signer_quota_take_status(&q, greedy, start_ms + SIGNER_OWNER_INTERVAL_MS));
}

static size_t free_rows(const struct document *status, const uint8_t owner[ED25519_PUBLIC_LEN])
{
    size_t count = SIZE_MAX;
    assert_int_equal(signer_quota_free_rows(status, owner, &count, NULL), 0);
    return count;
}

static void rows_count_in_the_text_and_in_parts(void **state)
{
    struct withdrawal listed = {.owner = {1}, .envelope = {0, 0, 0, 1}, .least_generation = 2};
    struct document status = {.type = DOCUMENT_STATUS, .status.withdrawals = &listed};
    struct buf rows;
    (void)state;
    buf_init(&rows, (size_t)64 << 20);
    for (unsigned i = 1; i < SIGNER_OWNER_ROWS_MAX; i++) {
        const struct withdrawal w = {{1}, {(uint8_t)i, (uint8_t)(i >> 8), (uint8_t)(i >> 16)}, 2};
        revoked_pack_withdrawal(&w, &rows);
    }
    assert_int_equal(parts_build(PART_REVOKED, buf_view(&rows), &status.parts, NULL), 0);
    assert_int_equal(free_rows(&status, greedy), 1);
    status.status.withdrawal_count = 1;
    assert_int_equal(free_rows(&status, greedy), 0);
    assert_int_equal(free_rows(&status, other), SIGNER_OWNER_ROWS_MAX);
    assert_int_equal(free_rows(NULL, greedy), SIGNER_OWNER_ROWS_MAX);
    parts_unref(status.parts);
    buf_done(&rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_owner_waits_after_its_burst),
                                       cmocka_unit_test(rows_count_in_the_text_and_in_parts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
