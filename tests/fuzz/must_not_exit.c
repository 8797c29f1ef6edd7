/* must_not_exit: replaces the admin program's exit without memory. An input that causes that exit is a finding. */
#include "orchestrator/cli/dispatch.h"
#include <stdlib.h>

int dispatch_finish(int result, const struct err *err)
{
    (void)result;
    (void)err;
    abort();
}
