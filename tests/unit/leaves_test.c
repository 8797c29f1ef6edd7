/* leaves_test: more leaf hashes than a day of a busy log has are kept and found again, and a folder that cannot have
 * them is said. */
#include "orchestrator/admin/commands/audit/leaves.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define MANY (5u * 1024u * 1024u)

static void many_are_kept(void **state)
{
    (void)state;
    struct leaves l = {0};
    struct err err = {0};
    for (uint64_t i = 0; i < MANY; i++) {
        if (i == l.room && leaves_reserve(&l, i + 1, &err) != 0)
            fail_msg("%s", err.text);
        memcpy(l.at[i], &i, sizeof(i));
    }
    for (uint64_t i = 0; i < MANY; i++)
        if (memcmp(l.at[i], &i, sizeof(i)) != 0)
            fail_msg("leaf %llu", (unsigned long long)i);
    leaves_done(&l);
    leaves_done(&l);
}

static void a_folder_that_is_not_there_is_said(void **state)
{
    (void)state;
    struct leaves l = {0};
    struct err err = {0};
    assert_int_equal(setenv("TMPDIR", "/no/such/folder", 1), 0);
    assert_int_equal(leaves_reserve(&l, 1, &err), ERR_IO);
    assert_non_null(strstr(err.text, "No such file"));
    assert_null(l.at);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(many_are_kept),
                                       cmocka_unit_test(a_folder_that_is_not_there_is_said)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
