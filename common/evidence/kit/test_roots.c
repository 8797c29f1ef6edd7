/* test_roots: the answer of every program that is installed.
 *
 * Alone in its file: the linker leaves it out where tests/lib/programs/test_roots.c is linked in. */
#include "common/evidence/kit/x509.h"

bool x509_takes_test_roots(void)
{
    return false;
}
