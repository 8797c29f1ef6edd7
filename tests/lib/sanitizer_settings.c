/* sanitizer_settings: configures the sanitizers' runtime. Only the programs of a sanitized test build have this file.
 *
 * Every report ends with SIGABRT, so tests/measure notices it even if the program has no environment. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default"), no_sanitize("address", "thread", "undefined")))

EXPORTED const char *__asan_default_options(void);
EXPORTED const char *__tsan_default_options(void);
EXPORTED const char *__tsan_default_suppressions(void);
EXPORTED int __lsan_is_turned_off(void);

/* Short allocation traces save a third of the time, and the same faults are detected. Set
 * ASAN_OPTIONS=malloc_context_size=20 to find the origin of a leak.
 * An allocator that returns memory to the system reads the clock, and libfaketime would then call it recursively. */
const char *__asan_default_options(void)
{
    return "abort_on_error=1:handle_abort=1:malloc_context_size=2:allocator_release_to_os_interval_ms=-1";
}

const char *__tsan_default_options(void)
{
    return "abort_on_error=1:halt_on_error=1";
}

/* nng is not instrumented, so its atomic reference counts are invisible, and the end of a dialer looks like a race.
 * libuv closes a socket with a bare system call, so a directory that gets the same descriptor looks like one too. */
const char *__tsan_default_suppressions(void)
{
    return "race_top:pthread_mutex_destroy\nrace_top:closedir\n";
}

/* ThreadSanitizer does not see the descriptor that mkostemp returns, and would report a race with the last use of its
 * number. It does see open. */
int mkostemp(char *path, int flags)
{
    const int fd = mkostemps(path, 0, flags);
    if (fd < 0)
        return fd;

    (void)syscall(SYS_close, fd);
    return open(path, O_RDWR | flags);
}

/* The leak check needs /proc and traces the process, which fails if strace or a debugger does so already. */
int __lsan_is_turned_off(void)
{
    char status[1024] = "";
    const int fd = open("/proc/self/status", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 1;

    (void)!read(fd, status, sizeof(status) - 1);
    (void)close(fd);
    return strstr(status, "\nTracerPid:\t0\n") == NULL;
}
