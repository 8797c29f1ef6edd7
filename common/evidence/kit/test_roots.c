/* test_roots: makes every installed program refuse the test attester's roots.
 *
 * The function has its own file so that the linker omits it from test programs, which define their own version. */
#include "common/evidence/kit/x509.h"

bool x509_takes_test_roots(void)
{
    return false;
}
