/* stop_clock: preloaded into programs, lets a test stop their monotonic clocks, so that none of their timers expires.
 *
 * ENFILADE_STOP_CLOCK names a file that holds one int64_t: the nanoseconds of CLOCK_MONOTONIC at which the clocks stop,
 * or INT64_MAX. When the number is raised, the clocks jump forward. The time of day is never changed. */
#undef _FORTIFY_SOURCE /* it would make poll an inline function */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_S 1000000000
#define NS_PER_MS 1000000
#define STOPPED_WAIT_MS 300 /* the shortest timeout while the clocks are stopped, so that waiting threads are idle */

/* ASan's allocator reads the clock, also while dlsym looks for the real function. */
static int ask_kernel(clockid_t id, struct timespec *ret)
{
    return (int)syscall(SYS_clock_gettime, id, ret);
}

static _Atomic int64_t never = INT64_MAX, *stop_ns = &never;
static int (*real_clock_gettime)(clockid_t, struct timespec *);
static int (*real_epoll_pwait)(int, struct epoll_event *, int, int, const sigset_t *);
static int (*real_poll)(struct pollfd *, nfds_t, int);
static int (*real_timedwait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);

/* The constructor of another library may need a clock before this one has run. */
__attribute__((constructor)) static void load(void)
{
    if (real_clock_gettime != NULL)
        return;
    real_clock_gettime = ask_kernel;
    *(void **)&real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    *(void **)&real_epoll_pwait = dlsym(RTLD_NEXT, "epoll_pwait");
    *(void **)&real_poll = dlsym(RTLD_NEXT, "poll");
    *(void **)&real_timedwait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
    const char *path = getenv("ENFILADE_STOP_CLOCK");
    int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return;
    void *mapped = mmap(NULL, sizeof(*stop_ns), PROT_READ, MAP_SHARED, fd, 0);
    if (mapped != MAP_FAILED)
        stop_ns = mapped;
    (void)close(fd);
}

static int64_t ns_of(const struct timespec *t)
{
    return (int64_t)t->tv_sec * NS_PER_S + t->tv_nsec;
}

static struct timespec timespec_of(int64_t ns)
{
    return (struct timespec){.tv_sec = ns / NS_PER_S, .tv_nsec = ns % NS_PER_S};
}

static int64_t real_ns(clockid_t id)
{
    struct timespec t;
    load();
    (void)real_clock_gettime(id, &t);
    return ns_of(&t);
}

static bool is_stopped(void)
{
    int64_t now_ns = real_ns(CLOCK_MONOTONIC);
    return now_ns >= *stop_ns;
}

/* All monotonic clocks become one, because CLOCK_BOOTTIME is ahead of the others on a machine that has slept. */
int clock_gettime(clockid_t id, struct timespec *ret)
{
    load();
    if (id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_COARSE && id != CLOCK_BOOTTIME)
        return real_clock_gettime(id, ret);
    int64_t now_ns = real_ns(CLOCK_MONOTONIC), limit_ns = *stop_ns;
    *ret = timespec_of(now_ns < limit_ns ? now_ns : limit_ns);
    return 0;
}

static int timeout_of(int ms)
{
    return is_stopped() && ms > 0 && ms < STOPPED_WAIT_MS ? STOPPED_WAIT_MS : ms;
}

int epoll_pwait(int fd, struct epoll_event *events, int count, int timeout_ms, const sigset_t *mask)
{
    int ms = timeout_of(timeout_ms);
    return real_epoll_pwait(fd, events, count, ms, mask);
}

int epoll_wait(int fd, struct epoll_event *events, int count, int timeout_ms)
{
    return epoll_pwait(fd, events, count, timeout_ms, NULL);
}

int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    int ms = timeout_of(timeout_ms), ready = 0;
    do
        ready = real_poll(fds, count, ms);
    while (ready == 0 && ms > 0 && is_stopped());
    return ready;
}

/* The kernel's clock has not stopped, so a deadline may lie in its past. The caller sees a spurious wakeup instead. A
 * deadline on the time of day is recognised by its size. */
int pthread_cond_timedwait(pthread_cond_t *restrict cond, pthread_mutex_t *restrict mutex,
                           const struct timespec *restrict until)
{
    if (!is_stopped() || until->tv_sec > real_ns(CLOCK_REALTIME) / NS_PER_S / 2 || ns_of(until) <= *stop_ns)
        return real_timedwait(cond, mutex, until);
    struct timespec later = timespec_of(real_ns(CLOCK_MONOTONIC) + (int64_t)STOPPED_WAIT_MS * NS_PER_MS);
    int rc = real_timedwait(cond, mutex, &later);
    return rc == ETIMEDOUT ? 0 : rc;
}
