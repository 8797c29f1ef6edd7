/* test_roots: a program that is linked with this file trusts the test attester's CA. Never install such a program. */
#include "common/evidence/kit/x509.h"
#include <stdatomic.h>

bool x509_takes_test_roots(void)
{
    static atomic_bool has_warned;
    if (!atomic_exchange(&has_warned, true))
        fputs("TEST PROGRAM: it accepts evidence that anybody can make\n", stderr);
    return true;
}
