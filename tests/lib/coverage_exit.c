/* coverage_exit: writes gcov's counters when a process leaves through _exit, as tokend's commands and children do.
 *
 * Only a coverage build links this file into enfilade-tokend, with the linker option --wrap=_exit. */

void __gcov_dump(void);
_Noreturn void __real__exit(int status);
__attribute__((visibility("hidden"))) _Noreturn void __wrap__exit(int status); /* or gold exports it */

_Noreturn void __wrap__exit(int status)
{
    __gcov_dump();
    __real__exit(status);
}
