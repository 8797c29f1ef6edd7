/* require: reports the failed check and aborts. */
#include "common/base/require.h"
#include <stdio.h>
#include <stdlib.h>

_Noreturn void require_failed(const char *condition, const char *file, int line)
{
    (void)fprintf(stderr, "enfilade: cannot continue safely: %s:%d: %s\n", file, line, condition);
    abort();
}
