/* signals: what comes too early stays pending. */
#include "common/base/signals.h"
#include <signal.h>
#include <stddef.h>
#include <time.h>

static void change(int how)
{
    sigset_t hup;
    (void)sigemptyset(&hup);
    (void)sigaddset(&hup, SIGHUP);
    (void)pthread_sigmask(how, &hup, NULL);
}

void signals_hold_reload(void)
{
    change(SIG_BLOCK);
}

void signals_allow_reload(void)
{
    change(SIG_UNBLOCK);
}

/* Blocked, they also reach the first process of a container, which otherwise hears no signal without a handler. */
bool signals_wait_for_stop(unsigned ms)
{
    struct timespec most = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    sigset_t end, before;
    (void)sigemptyset(&end);
    (void)sigaddset(&end, SIGTERM);
    (void)sigaddset(&end, SIGINT);
    (void)pthread_sigmask(SIG_BLOCK, &end, &before);
    bool came = sigtimedwait(&end, NULL, &most) > 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return came;
}
