/* collateral_missing_test: the samples of missing collateral are bounded, and guests cannot displace those of devices.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/collateral/collateral_missing.h"
#include <stdio.h>

static struct collateral_missing table;

/* Source 0 is an enrolled device, and all others are guests. */
static void add(unsigned item, uint8_t source, size_t len)
{
    static const uint8_t data[COLLATERAL_MISSING_BYTES_MAX];
    struct collateral_notes notes = {.count = 0};
    struct piece evidence = {.format = bytes_str("snp")};
    name_text name;
    (void)snprintf(name, sizeof(name), "snp-%u", item);
    piece_add(&evidence, "report.bin", BYTES(data, len));
    piece_add(&evidence, "other", BYTES_OF(data));
    collateral_missing_note(&notes, name, &evidence);
    collateral_missing_add(&table, &notes, (const uint8_t[16]){source}, source != 0);
}

static unsigned count(uint8_t source)
{
    unsigned n = 0;
    for (size_t i = 0; i < COLLATERAL_MISSING_MAX; i++)
        n += table.at[i].item != NULL && table.at[i].source[0] == source;
    return n;
}

static int clear(void **state)
{
    (void)state;
    collateral_missing_done(&table);
    return 0;
}

static void guests_are_limited(void **state)
{
    (void)state;
    add(0, 0, 1);
    add(0, 1, 1);
    assert_int_equal(count(0), 1);
    add(1, 2, 1);
    for (unsigned i = 0; i < 1000; i++)
        add(10 + i, 1, 1);
    assert_int_equal(count(1), COLLATERAL_MISSING_PER_SOURCE_MAX);
    assert_int_equal(count(2), 1);
    for (unsigned i = 0; i < 1000; i++)
        add(10 + i, (uint8_t)(1 + i % 200), 1);
    assert_int_equal(count(0), 1);
    for (unsigned i = 0; i < 1000; i++)
        add(2000 + i, 0, 1);
    add(5000, 1, 1);
    assert_int_equal(count(0), COLLATERAL_MISSING_MAX);
}

static void samples_are_small_and_unique(void **state)
{
    (void)state;
    add(0, 0, COLLATERAL_MISSING_BYTES_MAX);
    assert_int_equal(count(0), 0);
    add(0, 0, 1);
    add(0, 0, 2);
    assert_int_equal(count(0), 1);
    assert_int_equal(collateral_missing_find(&table, bytes_str("missing-0"))->piece.parts.at[1].data.len, 2);
    const char *const others[] = {"missing-1", "missing-256", "missing-", "missing--1", "missing-99999999999", "0"};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        assert_null(collateral_missing_find(&table, bytes_str(others[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_teardown(guests_are_limited, clear),
                                       cmocka_unit_test_teardown(samples_are_small_and_unique, clear)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
