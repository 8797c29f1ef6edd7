/* heap_test: what was freed is given back, by large pieces at once and by small ones with the next trim. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/heap.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MIB (1024u * 1024u)

/* Bytes of this process that no file is behind. */
static size_t own_bytes(void)
{
    char line[256];
    size_t kib = 0, found = 0;
    FILE *f = fopen("/proc/self/smaps_rollup", "re");
    assert_non_null(f);
    while (fgets(line, sizeof(line), f) != NULL)
        found += sscanf(line, "Anonymous: %zu kB", &kib) == 1;
    (void)fclose(f);
    assert_int_equal(found, 1);
    return kib * 1024;
}

/* count pieces of len bytes in use, and behind each a small one that stays: the holes are in the midst of the heap. */
static void fill(void **pieces, void **stay, size_t count, size_t len)
{
    for (size_t i = 0; i < count; i++) {
        pieces[i] = malloc(len);
        stay[i] = malloc(32);
        assert_non_null(pieces[i]);
        assert_non_null(stay[i]);
        memset(pieces[i], 1, len);
    }
}

static void free_all(void **pieces, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(pieces[i]);
}

/* As LMDB's and a peer's records come: one of 2 MiB is freed first, and would make glibc keep all that are smaller. */
static void large_pieces_leave_at_once(void **state)
{
    (void)state;
    void *pieces[16], *stay[16], *large = malloc(2 * MIB);
    assert_non_null(large);
    memset(large, 1, 2 * MIB);
    free(large);
    size_t before = own_bytes();
    fill(pieces, stay, 16, MIB / 2);
    assert_true(own_bytes() >= before + 8 * MIB);
    free_all(pieces, 16);
    assert_true(own_bytes() < before + MIB);
    free_all(stay, 16);
}

static void small_pieces_leave_with_a_trim(void **state)
{
    (void)state;
    void *pieces[256], *stay[256];
    size_t before = own_bytes();
    fill(pieces, stay, 256, HEAP_PIECE / 2);
    free_all(pieces, 256);
    assert_true(own_bytes() > before + 4 * MIB); /* else this test could not fail */
    heap_trim();
    assert_true(own_bytes() < before + 3 * MIB); /* of each hole its edges stay */
    free_all(stay, 256);
}

static void a_transfer_keeps_large_pieces_until_a_trim(void **state)
{
    void *pieces[8], *stay[8];
    size_t before = own_bytes();
    heap_expect_transfer();
    fill(pieces, stay, 8, MIB / 2);
    free_all(pieces, 8);
    assert_true(own_bytes() > before + 3 * MIB);

    free_all(stay, 8);
    heap_trim();
    assert_true(own_bytes() < before + MIB);
    large_pieces_leave_at_once(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(large_pieces_leave_at_once),
        cmocka_unit_test(small_pieces_leave_with_a_trim),
        cmocka_unit_test(a_transfer_keeps_large_pieces_until_a_trim),
    };
    heap_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
