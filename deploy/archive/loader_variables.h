/* loader_variables: hides the variables that would make the archive's loader load the host's libraries.
 *
 * Those libraries, such as jemalloc, may need another C library, and the loader then refuses to start the program.
 * The variables are meant for the program that `run` starts, so they are only renamed until the loader has finished. */
#ifndef ENFILADE_ARCHIVE_LOADER_VARIABLES_H
#define ENFILADE_ARCHIVE_LOADER_VARIABLES_H

#include <string.h>

/* The first character of such a variable's name. */
#define LOADER_VARIABLE_VISIBLE 'L'
#define LOADER_VARIABLE_HIDDEN '\1'

static inline void loader_variables_rename(char **environment, char from, char to)
{
    static const char *const names[] = {"LD_PRELOAD=", "LD_AUDIT="};
    for (; *environment != NULL; environment++) {
        char *entry = *environment;
        for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
            if (entry[0] == from && strncmp(entry + 1, names[i] + 1, strlen(names[i] + 1)) == 0)
                entry[0] = to;
    }
}

#endif
