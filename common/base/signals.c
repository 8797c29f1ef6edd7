/* signals: changes the signal mask. */
#include "common/base/signals.h"
#include <signal.h>
#include <stddef.h>
#include <time.h>

static void change_sighup_mask(int how)
{
    sigset_t hup;
    (void)sigemptyset(&hup);
    (void)sigaddset(&hup, SIGHUP);
    (void)pthread_sigmask(how, &hup, NULL);
}

void signals_hold_reload(void)
{
    change_sighup_mask(SIG_BLOCK);
}

void signals_allow_reload(void)
{
    change_sighup_mask(SIG_UNBLOCK);
}

/* The signals are blocked so that they also reach PID 1 of a container, which ignores signals that have no handler. */
bool signals_wait_for_stop(unsigned ms)
{
    struct timespec timeout = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};
    sigset_t end, before;
    (void)sigemptyset(&end);
    (void)sigaddset(&end, SIGTERM);
    (void)sigaddset(&end, SIGINT);

    (void)pthread_sigmask(SIG_BLOCK, &end, &before);
    bool has_arrived = sigtimedwait(&end, NULL, &timeout) > 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return has_arrived;
}
