/* late_exit: preloaded into a program, holds up its exit after the exit handlers until its other threads have ended.
 *
 * It writes a line to stderr when it begins to wait, so that a test can then let those threads continue. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINKS_OF_ONE_THREAD 3 /* ".", "..", and the thread's directory */

__attribute__((destructor)) static void await_other_threads(void)
{
    struct stat tasks;
    (void)fputs("the exit handlers have run\n", stderr);
    while (stat("/proc/self/task", &tasks) == 0 && tasks.st_nlink > LINKS_OF_ONE_THREAD)
        (void)usleep(10000);
}
