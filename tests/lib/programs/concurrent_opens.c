/* concurrent_opens: workloads that open a secret through the library again and again, a thread for each.
 *
 *   concurrent_opens warm|cold OPERATION SECONDS PER_SECOND MOST CLIENT.YAML...
 *
 * warm: each keeps its handle, and has walked once before the time begins. cold: a new handle for every open.
 * PER_SECOND 0: each begins when its last has ended; else opens are begun at that rate by whoever is free, whether
 * or not the others have ended, and one that finds nobody is left out. No more than MOST are begun.
 *
 * Says "ready", waits for a line, and then prints one for each open: when it began and ended (ms), and its error's name
 * or "ok". Opens that are under way when the time is over are waited for. Then the same again, until its input ends. */
#include "orchestrator/enfilade.h"
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define WALKERS_MAX 1024
#define WARMING 4 /* at a time */
#define LOCKED_BYTES (64u << 20)
#define LATE_MS 250.0 /* an open that nobody has begun by then found nobody */

static bool is_cold, is_over;
static const char *operation;
static double length_ms, per_second, start_ms;
static unsigned long most;
static atomic_ulong begun;
static pthread_barrier_t ready, go;
static sem_t warming;

static double now_ms(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6 - start_ms;
}

static void must(int rc, const struct enf *e)
{
    if (rc == 0)
        return;
    (void)fprintf(stderr, "walkers: %s\n", enf_error(e));
    _Exit(1);
}

static int open_once(struct enf *e)
{
    struct enf_secret *s = NULL;
    int rc = enf_unseal(e, operation, NULL, &s);
    enf_secret_free(s);
    return rc;
}

/* False: there is none. */
static bool await_next(void)
{
    for (unsigned long number; (number = begun++) < most;) {
        double due_ms = per_second > 0 ? (double)number * 1e3 / per_second : now_ms(), wait_ms = due_ms - now_ms();
        if (due_ms >= length_ms || now_ms() >= length_ms)
            return false;
        long ns = wait_ms > 0 ? (long)(wait_ms * 1e6) : 0;
        if (ns > 0)
            (void)nanosleep(&(struct timespec){ns / 1000000000, ns % 1000000000}, NULL);
        if (wait_ms > -LATE_MS)
            return true;
    }
    return false;
}

static bool await_round(void)
{
    (void)pthread_barrier_wait(&ready);
    (void)pthread_barrier_wait(&go);
    return !is_over;
}

static void *walk(void *config)
{
    struct enf *e = NULL;
    if (!is_cold) {
        must(enf_open(config, &e), NULL);
        (void)sem_wait(&warming);
        must(open_once(e), e);
        (void)sem_post(&warming);
    }
    while (await_round()) {
        while (await_next()) {
            double began_ms = now_ms();
            if (is_cold)
                must(enf_open(config, &e), NULL);
            int rc = open_once(e);
            if (is_cold)
                enf_close(e);
            printf("%.2f %.2f %s\n", began_ms, now_ms(), rc == 0 ? "ok" : enf_error_name(rc));
        }
    }
    if (!is_cold)
        enf_close(e);
    return NULL;
}

int main(int argc, char **argv)
{
    static pthread_t threads[WALKERS_MAX];
    if (argc < 7 || argc - 6 > WALKERS_MAX) {
        (void)fputs("walkers warm|cold OPERATION SECONDS PER_SECOND MOST CLIENT.YAML...\n", stderr);
        return 2;
    }
    unsigned count = (unsigned)argc - 6;
    is_cold = strcmp(argv[1], "cold") == 0;
    operation = argv[2];
    length_ms = strtod(argv[3], NULL) * 1e3;
    per_second = strtod(argv[4], NULL);
    most = strtoul(argv[5], NULL, 10);
    must(enf_setup(ENF_ALLOW_SWAP | ENF_ALLOW_DEBUGGERS, LOCKED_BYTES), NULL);
    (void)sem_init(&warming, 0, WARMING);
    (void)pthread_barrier_init(&ready, NULL, count + 1);
    (void)pthread_barrier_init(&go, NULL, count + 1);
    for (unsigned i = 0; i < count; i++)
        if (pthread_create(&threads[i], NULL, walk, argv[6 + i]) != 0)
            return 1;
    while (!is_over) {
        (void)pthread_barrier_wait(&ready);
        puts("ready");
        (void)fflush(stdout);
        is_over = getchar() == EOF;
        start_ms += now_ms();
        begun = 0;
        (void)pthread_barrier_wait(&go);
    }
    for (unsigned i = 0; i < count; i++)
        (void)pthread_join(threads[i], NULL);
    return 0;
}
