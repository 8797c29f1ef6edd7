/* process: applies the host program's choices, detects unsafe forks, and sets the environment for tpm2-tss. */
#include "orchestrator/api/process.h"
#include "common/base/locked_heap.h"
#include "common/base/minmax.h"
#include "common/base/openssl_exit.h"
#include "orchestrator/enfilade.h"
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOCKED_MIN (512u * 1024u) /* two chunks of payload, and the keys of a walk */
#define LOCKED_MAX (1024u * 1024u * 1024u)
#define WALKS_MAX 8u /* more would queue for the TPM */
#define ALLOW_ALL (ENF_ALLOW_DEBUGGERS | ENF_ALLOW_CORE_DUMPS | ENF_ALLOW_SWAP | ENF_ALLOW_SECURE_HEAP)

static atomic_uint allowed, at_work;
static _Atomic size_t locked; /* 0: as much as fits */
static atomic_bool has_begun, is_forked_at_work;

int process_setup(unsigned allow, size_t locked_bytes, struct err *err)
{
    size_t bytes = locked_bytes != 0 ? locked_bytes : SECRET_HEAP_BYTES;
    if ((allow & ~ALLOW_ALL) != 0)
        return err_set(err, ERR_USAGE, "enf_setup: this release does not support the flags 0x%x", allow & ~ALLOW_ALL);
    if (bytes < LOCKED_MIN || bytes > LOCKED_MAX || (bytes & (bytes - 1)) != 0)
        return err_set(err, ERR_USAGE, "enf_setup: %zu bytes: the size must be a power of two from 512 KiB to 1 GiB",
                       bytes);
    if (has_begun)
        return err_set(err, ERR_USAGE, "enf_setup: too late: call it before the first enf_open");

    allowed = allow;
    locked = locked_bytes;
    return 0;
}

static void on_child(void)
{
    if (at_work > 0)
        is_forked_at_work = true;
}

static void watch_forks(void)
{
    (void)pthread_atfork(NULL, NULL, on_child);
}

static bool may_swap(void)
{
    const char *word = secure_getenv("ENFILADE_ALLOW_SWAP");
    return (allowed & ENF_ALLOW_SWAP) != 0 || (word != NULL && str_equal(word, "1"));
}

int process_prepare(struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, watch_forks);
    if (is_forked_at_work)
        return err_set(err, ERR_USAGE,
                       "this process was forked during a walk, whose locks it may have inherited: fork while no "
                       "request is running, or exec");

    has_begun = true;
    openssl_exit_keep_state();
    secret_choose_heap((allowed & ENF_ALLOW_SECURE_HEAP) != 0 ? &locked_heap_openssl : &locked_heap_private);
    return secret_heap(locked, may_swap(), err);
}

/* Signals belong to the program's own threads. */
bool process_start_thread(void *(*run)(void *arg), void *arg, pthread_t *ret_thread)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool is_started = pthread_create(ret_thread, NULL, run, arg) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return is_started;
}

size_t process_walks_max(void)
{
    size_t count = secret_heap_size() / LOCKED_MIN;
    return count == 0 ? 1 : min_size(count, WALKS_MAX);
}

/* This variable is the only way to silence tpm2-tss. setenv may free the environment while another thread reads it,
 * so we install a longer copy and never free either. */
static void silence_tss(void)
{
    static char setting[] = "TSS2_LOG=all+NONE";
    static char **copy;
    size_t count = 0;
    if (getenv("TSS2_LOG") != NULL)
        return;

    char **old = environ;
    while (old != NULL && old[count] != NULL)
        count++;
    copy = calloc(count + 2, sizeof(*copy));
    if (copy == NULL)
        return;

    for (size_t i = 0; i < count; i++)
        copy[i] = old[i];
    copy[count] = setting;
    __atomic_store_n(&environ, copy, __ATOMIC_RELEASE);
}

int process_commit(const struct client_config *config, struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (config->attester_count > 0)
        (void)pthread_once(&once, silence_tss);

    if ((allowed & ENF_ALLOW_CORE_DUMPS) != 0)
        return 0;
    return secret_forbid((allowed & ENF_ALLOW_DEBUGGERS) != 0, err);
}

void process_work_begin(void)
{
    at_work++;
}

void process_work_end(void)
{
    at_work--;
}
