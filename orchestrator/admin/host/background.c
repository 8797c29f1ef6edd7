/* background: asks the kernel who holds the lock. The id in the file is only for people, because it may be outdated. */
#include "orchestrator/admin/host/background.h"
#include "common/base/clock.h"
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#define POLL_MS 10
#define LOG_TAIL_LEN 400

/* Returns 0 if it does not run, and -1 if it runs in a PID namespace that is not visible from here. */
static pid_t holder_of(const char *pid_file)
{
    struct flock lock = {.l_type = F_WRLCK};
    int fd = open(pid_file, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return 0;

    bool is_held = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    (void)close(fd);
    if (!is_held)
        return 0;
    return lock.l_pid > 0 ? lock.l_pid : -1;
}

bool background_is_running(const char *pid_file)
{
    return holder_of(pid_file) != 0;
}

bool background_stop(const char *const *pid_files, size_t count, int signal_number, unsigned wait_ms)
{
    const uint64_t until_ms = clock_system_monotonic_ms() + wait_ms;
    for (size_t i = 0; i < count; i++) {
        const pid_t pid = holder_of(pid_files[i]);
        if (pid <= 0)
            continue;

        /* A suspended program would not see the signal. Sent afterwards, SIGCONT could cancel the SIGSTOP for which a
         * leak checker waits at the program's exit. */
        (void)kill(pid, SIGCONT);
        (void)kill(pid, signal_number);
    }

    for (size_t i = 0; i < count; i++) {
        while (background_is_running(pid_files[i]))
            if (!clock_pause_before(until_ms, POLL_MS))
                return false;
    }
    return true;
}

int background_explain_exit(const char *name, const char *log, int code, struct err *err)
{
    char tail[LOG_TAIL_LEN + 1] = "";
    int fd = open(log, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd >= 0) {
        (void)lseek(fd, -LOG_TAIL_LEN, SEEK_END); /* this fails for a shorter file, which is read from its start */
        (void)!read(fd, tail, LOG_TAIL_LEN);
        (void)close(fd);
    }

    for (size_t len = strlen(tail); len > 0 && tail[len - 1] == '\n'; len--)
        tail[len - 1] = '\0';
    const char *last_line = strrchr(tail, '\n');
    return err_set(err, code, "%s has exited; its log %s ends with: %s", name, log,
                   last_line != NULL ? last_line + 1 : tail);
}
