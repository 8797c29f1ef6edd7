/* sessions: keeps the list of this process's PKCS#11 sessions, so that they are closed however the process ends. */
#include "node/tokend/sessions.h"
#include "common/base/macros.h"
#include <signal.h>
#include <stddef.h>
#include <unistd.h>

#define SESSIONS_MAX 4 /* two tokens, each with a read-only and a read-write session */
#define CLOSE_LIMIT_S 10

static struct {
    CK_FUNCTION_LIST *call;
    CK_SLOT_ID slot;
    CK_SESSION_HANDLE handle;
} sessions[SESSIONS_MAX];
static size_t session_count;
static volatile sig_atomic_t delayed_signal, is_waiting;

static void close_sessions(void)
{
    while (session_count > 0) {
        size_t last = --session_count;
        bool has_other = false;
        for (size_t i = 0; i < last; i++)
            has_other |= sessions[i].call == sessions[last].call && sessions[i].slot == sessions[last].slot;

        /* A logout affects all sessions of a token, so it waits for the last one. */
        if (!has_other)
            (void)sessions[last].call->C_Logout(sessions[last].handle);
        (void)sessions[last].call->C_CloseSession(sessions[last].handle);
    }
}

void sessions_check_signal(void)
{
    if (delayed_signal == 0)
        return;
    (void)alarm(CLOSE_LIMIT_S);
    close_sessions();
    (void)raise(delayed_signal); /* SA_RESETHAND has restored the default action */
}

/* An idle process is not inside the module or the C library, so the handler may call both. */
static void on_signal(int number)
{
    delayed_signal = number;
    if (is_waiting && gettid() == getpid())
        sessions_check_signal();
    else
        (void)alarm(CLOSE_LIMIT_S); /* the running call may never return */
}

static void set_handler(void (*handler)(int))
{
    static const int numbers[] = {SIGTERM, SIGINT};
    struct sigaction action = {.sa_handler = handler, .sa_flags = (int)(SA_RESTART | SA_RESETHAND)}, before;
    (void)sigemptyset(&action.sa_mask);
    (void)sigaddset(&action.sa_mask, SIGTERM);
    (void)sigaddset(&action.sa_mask, SIGINT);

    for (size_t i = 0; i < COUNT_OF(numbers); i++)
        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
            (void)sigaction(numbers[i], &action, NULL);
}

CK_RV sessions_open(CK_FUNCTION_LIST *call, CK_SLOT_ID slot, bool is_writable, CK_SESSION_HANDLE *ret)
{
    if (session_count == SESSIONS_MAX)
        return CKR_SESSION_COUNT;

    if (session_count == 0 && delayed_signal == 0)
        set_handler(on_signal);
    CK_SESSION_HANDLE handle = CK_INVALID_HANDLE;
    CK_RV rv = call->C_OpenSession(slot, CKF_SERIAL_SESSION | (is_writable ? CKF_RW_SESSION : 0), NULL, NULL, &handle);
    if (rv != CKR_OK)
        return rv;

    sessions[session_count].call = call;
    sessions[session_count].slot = slot;
    sessions[session_count++].handle = handle;
    *ret = handle;
    return CKR_OK;
}

void sessions_close_all(void)
{
    close_sessions();
    set_handler(SIG_DFL);
    sessions_check_signal();
}

void sessions_set_idle(bool is_idle)
{
    is_waiting = is_idle;
    if (is_idle && delayed_signal != 0) {
        is_waiting = false;
        sessions_check_signal();
    }
}
