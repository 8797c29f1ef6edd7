/* host: host programs that use libenfilade in difficult ways. `host CASE CLIENT.YAML NAME` prints what it observed. */
#include <dirent.h>
#include <enfilade.h>
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define THREADS 4
#define ROUNDS 5
#define MANY 20

static const char *config, *name;
static struct enf *e;

static void must(int rc)
{
    if (rc == 0)
        return;
    printf("%s: %s\n", enf_error_name(rc), enf_error(NULL));
    exit(1);
}

static const char *unseal(struct enf *handle)
{
    struct enf_secret *s = NULL;
    int rc = enf_unseal(handle, name, NULL, &s);
    enf_secret_free(s);
    return enf_error_name(rc);
}

static long status_kb(const char *key)
{
    char line[256];
    long kb = -1;
    FILE *f = fopen("/proc/self/status", "re");
    while (f != NULL && fgets(line, sizeof(line), f) != NULL)
        if (strncmp(line, key, strlen(key)) == 0)
            kb = strtol(line + strlen(key) + 1, NULL, 10);
    if (f != NULL)
        (void)fclose(f);
    return kb;
}

static int entries(const char *path)
{
    int count = 0;
    DIR *folder = opendir(path);
    while (folder != NULL && readdir(folder) != NULL)
        count++;
    if (folder != NULL)
        (void)closedir(folder);
    return count;
}

/* ---- threads: each must get its own secret, and its own error */

static atomic_int right;

static void *share(void *arg)
{
    char unknown[32];
    struct enf_secret *s = NULL;
    (void)snprintf(unknown, sizeof(unknown), "nothing-%d", *(const int *)arg);
    for (int i = 0; i < ROUNDS; i++) {
        bool has_failed = enf_unseal(e, unknown, NULL, &s) != 0;
        (void)usleep(1000); /* the others' turn to fail */
        right += has_failed && strstr(enf_error(e), unknown) != NULL;
        right += strcmp(unseal(e), "ok") == 0;
    }
    return NULL;
}

static void threads(void)
{
    pthread_t all[THREADS];
    int numbers[THREADS];
    must(enf_open(config, &e));
    for (int i = 0; i < THREADS; i++) {
        numbers[i] = i;
        must(pthread_create(&all[i], NULL, share, &numbers[i]));
    }
    for (int i = 0; i < THREADS; i++)
        must(pthread_join(all[i], NULL));
    printf("%d wrong\n", 2 * THREADS * ROUNDS - right);
}

/* ---- leaving an observer by other ways than return */

static sem_t inside;
static jmp_buf out;

static void linger(void *arg, const struct enf_visit *v)
{
    (void)arg;
    (void)v;
    sem_post(&inside);
    for (;;)
        pause();
}

static void *unseal_apart(void *arg)
{
    (void)arg;
    return (void *)unseal(e);
}

static void cancelled(void)
{
    pthread_t thread;
    void *result = NULL;
    must(enf_open(config, &e));
    must(sem_init(&inside, 0, 0));
    enf_observe(e, linger, NULL);
    must(pthread_create(&thread, NULL, unseal_apart, NULL));
    must(sem_wait(&inside));
    must(pthread_cancel(thread));
    must(pthread_join(thread, &result));
    enf_observe(e, NULL, NULL);
    printf("%s %s\n", result == PTHREAD_CANCELED ? "cancelled" : "returned", unseal(e));
}

static void jump(void *arg, const struct enf_visit *v)
{
    (void)arg;
    (void)v;
    longjmp(out, 1);
}

static void jumped(void)
{
    static struct enf_request *r;
    must(enf_open(config, &e));
    must(enf_request_unseal(e, name, &r));
    must(enf_set_observer(r, jump, NULL));
    if (setjmp(out) == 0)
        printf("%s ", enf_error_name(enf_perform(r)));
    enf_request_free(r);
    printf("%s\n", unseal(e));
}

static struct enf_request *_Atomic interrupted;

static void on_alarm(int number)
{
    (void)number;
    enf_cancel(interrupted); /* NOLINT(bugprone-signal-handler,cert-sig30-c): that it may is what is tested */
}

static void signalled(void)
{
    struct enf_request *r;
    must(enf_open(config, &e));
    must(enf_request_watch(e, name, &r));
    interrupted = r;
    (void)signal(SIGALRM, on_alarm);
    (void)ualarm(100000, 0);
    printf("%s\n", enf_error_name(enf_perform(r)));
    enf_request_free(r);
}

/* ---- fork */

static void child_opens(void)
{
    struct enf *own = NULL;
    (void)fflush(stdout);
    pid_t child = fork();
    if (child != 0) {
        (void)waitpid(child, NULL, 0);
        return;
    }
    if (enf_open(config, &own) == 0)
        printf("%s, %ld kB locked\n", unseal(own), status_kb("VmLck"));
    else
        printf("%s\n", enf_error(NULL));
    (void)fflush(stdout);
    _exit(0);
}

static void fork_once(void *arg, const struct enf_visit *v)
{
    if (v->stage_number == 1 && (*(int *)arg)++ == 0)
        child_opens();
}

static void forked(void)
{
    int forks = 0;
    must(enf_open(config, &e));
    enf_observe(e, fork_once, &forks);
    printf("%s\n", unseal(e));
    enf_close(e); /* the software TPM serves one connection */
    e = NULL;
    child_opens();
}

/* ---- the process. ALLOW and LOCKED in the environment go to enf_setup */

static void tell_process(const char *when)
{
    struct rlimit core = {0};
    (void)getrlimit(RLIMIT_CORE, &core);
    printf("%s: dumpable %d, core %d\n", when, prctl(PR_GET_DUMPABLE), core.rlim_max != 0);
}

static void process(void)
{
    const char *allow = getenv("ALLOW"), *locked = getenv("LOCKED");
    if (allow != NULL && locked != NULL)
        must(enf_setup((unsigned)strtoul(allow, NULL, 10), strtoul(locked, NULL, 10)));
    if (enf_open("/nowhere.yaml", &e) != 0)
        tell_process("failed");
    must(enf_open(config, &e));
    tell_process("opened");
    printf("%s, %ld kB locked\n", unseal(e), status_kb("VmLck"));
    if (allow != NULL)
        printf("again: %s\n", enf_error_name(enf_setup(0, 0)));
}

static void many(void)
{
    struct enf_secret *held[MANY];
    int count = 0;
    must(enf_open(config, &e));
    while (count < MANY && enf_unseal(e, name, NULL, &held[count]) == 0)
        count++;
    printf("%d held, %ld kB locked: %s\n", count, status_kb("VmLck"), enf_error(e));
    while (count > 0)
        enf_secret_free(held[--count]);
    printf("%s, %ld kB locked\n", unseal(e), status_kb("VmLck"));
}

static void once(void)
{
    must(enf_open(config, &e));
    printf("%s\n", unseal(e));
}

/* ---- soak: two threads on one handle; for each line on stdin both make a round, and what the process holds is told */

static atomic_ulong opened, failed, newest;

static void count(int rc, struct enf_secret *s)
{
    char expected[32];
    unsigned long generation = (unsigned long)enf_secret_generation(s);
    int len = snprintf(expected, sizeof(expected), "generation %lu", generation);
    if (rc == 0 && (enf_secret_len(s) != (size_t)len || memcmp(enf_secret_data(s), expected, (size_t)len) != 0))
        abort();
    opened += rc == 0;
    failed += rc != 0;
    if (generation > newest)
        newest = generation;
    enf_secret_free(s);
}

static void *block(void *arg)
{
    struct enf_secret *s = NULL;
    int rc = enf_unseal(e, name, NULL, &s);
    count(rc, s);
    return arg;
}

/* A watch that is dropped, a request that is cancelled under way, and one that is driven to its end. */
static void drive(void)
{
    struct enf_request *watch, *r;
    must(enf_request_watch(e, name, &watch));
    (void)enf_start(watch);
    for (int cancels = 1; cancels >= 0; cancels--) {
        must(enf_request_unseal(e, name, &r));
        int rc = enf_start(r);
        for (; rc == ENF_PENDING; rc = enf_step(r)) {
            (void)poll(&(struct pollfd){.fd = enf_fd(r), .events = POLLIN}, 1, -1);
            if (cancels)
                enf_cancel(r);
        }
        if (!cancels)
            count(rc, enf_take_secret(r));
        enf_request_free(r);
    }
    enf_request_free(watch);
}

static void soak(void)
{
    char line[16];
    must(enf_open(config, &e));
    while (fgets(line, sizeof(line), stdin) != NULL) {
        pthread_t other;
        must(pthread_create(&other, NULL, block, NULL));
        drive();
        must(pthread_join(other, NULL));
        printf("%lu %lu %lu %zu %ld %d %d\n", opened, failed, newest, mallinfo2().uordblks / 1024, status_kb("RssAnon"),
               entries("/proc/self/fd"), entries("/proc/self/task"));
        (void)fflush(stdout);
    }
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {{"threads", threads},     {"cancelled", cancelled}, {"jumped", jumped},
                 {"signalled", signalled}, {"forked", forked},       {"process", process},
                 {"many", many},           {"once", once},           {"soak", soak}};
    for (size_t i = 0; argc == 4 && i < sizeof(cases) / sizeof(cases[0]); i++) {
        if (strcmp(argv[1], cases[i].name) != 0)
            continue;
        config = argv[2];
        name = argv[3];
        cases[i].run();
        enf_close(e);
        return 0;
    }
    return 2;
}
