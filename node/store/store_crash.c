/* store_crash: handles crash signals by writing a message that was formatted in advance. */
#include "node/store/store_crash.h"
#include "common/base/err.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static _Thread_local volatile sig_atomic_t is_inside;
static struct sigaction previous_actions[NSIG];
static char message[PATH_MAX + ERR_TEXT_MAX];

void store_crash_enter(void)
{
    is_inside = 1;
}

int store_crash_leave(int rc)
{
    is_inside = 0;
    return rc;
}

static void on_crash(int number, siginfo_t *info, void *)
{
    bool is_fault = info->si_code > 0;
    bool is_own = is_fault || info->si_pid == getpid(); /* a watchdog sends SIGABRT too */
    const bool is_past_end_of_file = number == SIGBUS && info->si_code == BUS_ADRERR;
    if (is_own && (is_inside || is_past_end_of_file)) {
        (void)!write(STDERR_FILENO, message, strlen(message));
        _exit(EXIT_INTEGRITY);
    }

    (void)sigaction(number, &previous_actions[number], NULL);
    if (!is_fault) /* a fault repeats when the handler returns */
        (void)raise(number);
}

void store_crash_install(const char *dir)
{
    static const int crashes[] = {SIGABRT, SIGBUS, SIGFPE, SIGSEGV};
    const struct sigaction action = {.sa_sigaction = on_crash, .sa_flags = SA_SIGINFO};
    (void)snprintf(message, sizeof(message), "%s" STORE_DAMAGED "\n", log_priority(LOG_LEVEL_ERROR), dir,
                   "reading it crashed");

    for (size_t i = 0; i < COUNT_OF(crashes); i++)
        (void)sigaction(crashes[i], &action, &previous_actions[crashes[i]]);
}
