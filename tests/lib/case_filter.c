/* case_filter: makes a cmocka program run only the cases whose name contains $ENFILADE_ONLY_CASE, if that is set. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

__attribute__((constructor)) static void filter_cases(void)
{
    static char pattern[256]; /* cmocka keeps the pointer */
    const char *wanted = getenv("ENFILADE_ONLY_CASE");
    if (wanted == NULL)
        return;

    (void)snprintf(pattern, sizeof(pattern), "*%s*", wanted);
    cmocka_set_test_filter(pattern);
}
