/* abort_unless: reports the failed check and aborts. */
#include "common/base/abort_unless.h"
#include <stdio.h>
#include <stdlib.h>

_Noreturn void abort_unless_failed(const char *condition, const char *file, int line)
{
    (void)fprintf(stderr, "enfilade: cannot continue safely: %s:%d: %s\n", file, line, condition);
    abort();
}
