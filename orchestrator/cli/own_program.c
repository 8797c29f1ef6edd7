/* own_program: finds another of Enfilade's programs. */
#include "orchestrator/cli/own_program.h"
#include "common/base/bytes.h"
#include "common/base/macros.h"
#include <stdio.h>
#include <string.h>
#include <unistd.h>

const char *cli_program(const char *name, char path[CLI_PROGRAM_MAX])
{
    static const char *const places[] = {".", "../sbin"}; /* in the build tree; installed */
    char self[CLI_PROGRAM_MAX - 104];
    ssize_t n = readlink("/proc/self/exe", self, sizeof(self) - 1);
    char *slash = n > 0 ? memrchr(self, '/', (size_t)n) : NULL;
    if (slash == NULL)
        return name;

    for (size_t i = 0; i < COUNT_OF(places); i++) {
        (void)snprintf(path, CLI_PROGRAM_MAX, "%.*s/%s/%.64s", (int)(slash - self), self, places[i], name);
        if (access(path, X_OK) == 0)
            return path;
    }
    return name;
}
