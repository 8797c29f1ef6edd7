/* shift: preloaded into programs, tells them another time, for what takes days or needs a wrong clock.
 *
 * ENFILADE_SHIFT_S: seconds that the wall clock is ahead. ENFILADE_SHIFT_FILE: a file of 32 bytes or more that is read
 * at every look at a clock, so that time can jump while the program runs: "WALL BOTH", seconds that the wall clock
 * alone is ahead (a wrong clock), and seconds that every clock is (time that has passed). */
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define FILE_BYTES 32

struct shift {
    long wall_s, both_s;
};

/* Mapped: who jumps writes into the file, in place. */
static const char *file_text(void)
{
    static const char *text;
    const char *path = text == NULL ? getenv("ENFILADE_SHIFT_FILE") : NULL;
    int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd >= 0) {
        void *p = mmap(NULL, FILE_BYTES, PROT_READ, MAP_SHARED, fd, 0);
        text = p != MAP_FAILED ? p : NULL;
        (void)close(fd);
    }
    return text;
}

static struct shift shift(void)
{
    struct shift s = {0, 0};
    const char *fixed = getenv("ENFILADE_SHIFT_S"), *text = file_text();
    if (fixed != NULL)
        s.wall_s = strtol(fixed, NULL, 10);
    if (text != NULL) {
        char *end;
        s.wall_s += strtol(text, &end, 10);
        s.both_s = strtol(end, NULL, 10);
    }
    return s;
}

static long ahead_s(clockid_t id)
{
    struct shift s = shift();
    switch (id) {
    case CLOCK_REALTIME:
    case CLOCK_REALTIME_COARSE:
        return s.wall_s + s.both_s;
    case CLOCK_MONOTONIC:
    case CLOCK_MONOTONIC_COARSE:
    case CLOCK_MONOTONIC_RAW:
    case CLOCK_BOOTTIME:
        return s.both_s;
    default:
        return 0;
    }
}

int clock_gettime(clockid_t id, struct timespec *ret)
{
    int rc = (int)syscall(SYS_clock_gettime, id, ret);
    if (rc == 0)
        ret->tv_sec += ahead_s(id);
    return rc;
}

time_t time(time_t *ret)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_REALTIME, &t);
    if (ret != NULL)
        *ret = t.tv_sec;
    return t.tv_sec;
}

int gettimeofday(struct timeval *restrict ret, void *restrict zone)
{
    struct timespec t;
    (void)zone;
    (void)clock_gettime(CLOCK_REALTIME, &t);
    *ret = (struct timeval){.tv_sec = t.tv_sec, .tv_usec = t.tv_nsec / 1000};
    return 0;
}

/* A program computes a deadline from our clocks, but the kernel compares it with its own. So the shift is subtracted
 * again. Otherwise the library's watch would pause for as long as the clock is ahead. */
int pthread_cond_clockwait(pthread_cond_t *restrict cond, pthread_mutex_t *restrict mutex, clockid_t id,
                           const struct timespec *restrict until)
{
    static typeof(pthread_cond_clockwait) *real;
    if (real == NULL)
        *(void **)&real = dlsym(RTLD_NEXT, "pthread_cond_clockwait");

    struct timespec real_until = *until;
    real_until.tv_sec -= ahead_s(id);
    return real(cond, mutex, id, &real_until);
}

/* The deadline belongs to the nearer of the two clocks, because the other is decades away. */
int pthread_cond_timedwait(pthread_cond_t *restrict cond, pthread_mutex_t *restrict mutex,
                           const struct timespec *restrict until)
{
    struct timespec now, wall;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    (void)clock_gettime(CLOCK_REALTIME, &wall);
    long left_monotonic = until->tv_sec - now.tv_sec, left_wall = until->tv_sec - wall.tv_sec;
    clockid_t id = labs(left_monotonic) < labs(left_wall) ? CLOCK_MONOTONIC : CLOCK_REALTIME;
    return pthread_cond_clockwait(cond, mutex, id, until);
}
