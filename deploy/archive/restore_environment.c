/* restore_environment: gives the program the variables that the launcher has hidden from the loader. */
#include "loader_variables.h"

/* glibc passes the arguments of main to constructors too. */
__attribute__((constructor)) static void restore(int argc, char **argv, char **environment)
{
    (void)argc;
    (void)argv;
    loader_variables_rename(environment, LOADER_VARIABLE_HIDDEN, LOADER_VARIABLE_VISIBLE);
}
