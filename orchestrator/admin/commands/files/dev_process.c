/* dev_process: uses a POSIX record lock, which survives exec, is not inherited by children, and names its holder. */
#include "orchestrator/admin/commands/files/dev_process.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "orchestrator/admin/base/path.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define PAUSE_NS 10000000
#define STOP_MS 15000u
#define LOG_READ_MAX 65536u
#define LOCK_FD 3

static struct path file_of(const struct dev_process *p, const char *extension)
{
    struct path path;
    (void)snprintf(path.text, sizeof(path.text), "run/%s.%s", p->name, extension);
    return path;
}

void dev_process_pause(void)
{
    (void)nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
}

/* Returns 0 if it does not run, and -1 if it runs in a PID namespace that is not visible from here. */
static pid_t holder_of(const struct dev_process *p)
{
    struct flock lock = {.l_type = F_WRLCK};
    int fd = open(file_of(p, "pid").text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    bool is_held = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    (void)close(fd);
    if (!is_held)
        return 0;
    return lock.l_pid > 0 ? lock.l_pid : -1;
}

/* ---- starting */

/* The program must keep none of the caller's descriptors, or `$(enfilade dev start DIR)` would wait for it. */
__attribute__((noreturn)) static void become(const struct dev_process *p, int log, const char *const argv[])
{
    const struct flock lock = {.l_type = F_WRLCK};
    sigset_t none;
    int null = open("/dev/null", O_RDONLY);
    if (null < 0 || dup2(null, STDIN_FILENO) < 0 || dup2(log, STDOUT_FILENO) < 0 || dup2(log, STDERR_FILENO) < 0)
        _exit(EXIT_INTERNAL);
    closefrom(LOCK_FD);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)signal(SIGTERM, SIG_DFL);
    (void)unsetenv("NOTIFY_SOCKET");
    int fd = open(file_of(p, "pid").text, O_RDWR | O_CREAT, 0600);
    if (fd >= 0 && fcntl(fd, F_SETLK, &lock) == 0 && ftruncate(fd, 0) == 0 && dprintf(fd, "%d\n", (int)getpid()) > 0 &&
        setsid() >= 0 && chdir("net") == 0) {
        char *const *words = NULL; /* execvp does not change them, but its declaration does not say so */
        memcpy((void *)&words, (const void *)&argv, sizeof(words));
        (void)execvp(words[0], words);
    }
    (void)dprintf(STDERR_FILENO, "cannot run %s: %s\n", argv[0], strerror(errno));
    _exit(EXIT_INTERNAL);
}

int dev_process_start(struct dev_process *p, const char *const argv[], struct err *err)
{
    const struct path path = file_of(p, "log");
    TRY(dev_process_check(p, err));
    if (p->child != 0 || holder_of(p) != 0)
        return 0;
    int log = open(path.text, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log < 0)
        return file_fault(path.text, errno, "written", err);
    p->log_start = lseek(log, 0, SEEK_END);
    pid_t child = fork();
    if (child == 0)
        become(p, log, argv);
    int rc = child > 0 ? 0 : err_set(err, ERR_INTERNAL, "cannot start %s: %s", p->name, strerror(errno));
    (void)close(log);
    p->child = child > 0 ? child : 0;
    while (rc == 0 && holder_of(p) == 0) { /* from then on it can be stopped */
        rc = dev_process_check(p, err);
        (void)nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS / 10}, NULL);
    }
    return rc;
}

/* Returns the beginning of what it has logged in this run. */
static char *read_log(const struct dev_process *p, char ret[LOG_READ_MAX + 1])
{
    int fd = open(file_of(p, "log").text, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd >= 0 ? pread(fd, ret, LOG_READ_MAX, p->log_start) : 0;
    ret[len > 0 ? len : 0] = '\0';
    if (fd >= 0)
        (void)close(fd);
    return ret;
}

static int fail(const struct dev_process *p, int code, const char *what, struct err *err)
{
    char text[LOG_READ_MAX + 1];
    size_t len = strlen(read_log(p, text));
    while (len > 0 && text[len - 1] == '\n')
        text[--len] = '\0';
    const char *last = strrchr(text, '\n');
    return err_set(err, code, "%s %s; its log %s ends with: %.300s", p->name, what, file_of(p, "log").text,
                   last != NULL ? last + 1 : text);
}

int dev_process_check(struct dev_process *p, struct err *err)
{
    if (p->child == 0 || waitpid(p->child, NULL, WNOHANG) == 0)
        return 0;
    p->child = 0;
    return fail(p, ERR_UNAVAILABLE, "has exited", err);
}

int dev_process_await(struct dev_process *p, uint64_t end_ms, struct err *err)
{
    char text[LOG_READ_MAX + 1];
    while (p->child != 0 && strstr(read_log(p, text), "ready: ") == NULL) {
        TRY(dev_process_check(p, err));
        if (clock_system_monotonic_ms() >= end_ms)
            return fail(p, ERR_DEADLINE, "did not become ready", err);
        dev_process_pause();
    }
    return 0;
}

/* ---- stopping */

/* Returns how many run. Signal 0 only counts them. */
static size_t signal_all(const struct dev_process *all, size_t count, int number)
{
    size_t running = 0;
    for (size_t i = 0; i < count; i++) {
        pid_t pid = holder_of(&all[i]);
        running += pid != 0;
        if (pid > 0 && number != 0)
            (void)kill(pid, number);
    }
    return running;
}

static bool await_exit(const struct dev_process *all, size_t count)
{
    const uint64_t end_ms = clock_system_monotonic_ms() + STOP_MS;
    while (signal_all(all, count, 0) > 0) {
        if (clock_system_monotonic_ms() >= end_ms)
            return false;
        dev_process_pause();
    }
    return true;
}

int dev_process_stop(struct dev_process *all, size_t count, size_t *ret_count, struct err *err)
{
    *ret_count = signal_all(all, count, SIGTERM);
    (void)signal_all(all, count, SIGCONT); /* a suspended program would not see the first signal */
    if (!await_exit(all, count))
        (void)signal_all(all, count, SIGKILL);
    if (!await_exit(all, count))
        return err_set(err, ERR_UNAVAILABLE, "some programs do not exit; if they run in a container, stop them there");
    for (size_t i = 0; i < count; i++)
        (void)unlink(file_of(&all[i], "pid").text);
    return 0;
}
