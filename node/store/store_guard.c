/* store_guard: handlers for the signals of a crash, with their words made beforehand. */
#include "node/store/store_guard.h"
#include "common/base/err.h"
#include "common/base/log.h"
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static _Thread_local volatile sig_atomic_t is_inside;
static struct sigaction before[NSIG];
static char words[PATH_MAX + ERR_TEXT_MAX];

void store_guard_enter(void)
{
    is_inside = 1;
}

int store_guard_leave(int rc)
{
    is_inside = 0;
    return rc;
}

static void on_crash(int number, siginfo_t *info, void *context)
{
    bool is_fault = info->si_code > 0;
    bool is_own = is_fault || info->si_pid == getpid(); /* a watchdog sends SIGABRT too */
    (void)context;
    if (is_own && (is_inside || (number == SIGBUS && info->si_code == BUS_ADRERR))) {
        (void)!write(STDERR_FILENO, words, strlen(words));
        _exit(EXIT_INTEGRITY);
    }
    (void)sigaction(number, &before[number], NULL);
    if (!is_fault) /* a fault comes again by itself */
        (void)raise(number);
}

void store_guard_install(const char *folder)
{
    static const int crashes[] = {SIGABRT, SIGBUS, SIGFPE, SIGSEGV};
    const struct sigaction action = {.sa_sigaction = on_crash, .sa_flags = SA_SIGINFO};
    (void)snprintf(words, sizeof(words), "%s" STORE_DAMAGED "\n", log_priority(LOG_LEVEL_ERROR), folder,
                   "reading it crashed");
    for (size_t i = 0; i < sizeof(crashes) / sizeof(crashes[0]); i++)
        (void)sigaction(crashes[i], &action, &before[crashes[i]]);
}
