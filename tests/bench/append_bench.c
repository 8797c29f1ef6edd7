/* append_bench: what an append to a node's own log takes: 64 callers, a store on the disk, a SoftHSM tokend that signs.
 */
#include "common/crypto/note.h"
#include "node/ledger/log.h"
#include "tests/lib/token_world.h"
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#define CALLERS 64u
#define SYNCS 200u
#define MAP_BYTES ((size_t)1 << 30)
#define MUST(ok_)                                                                                                      \
    do                                                                                                                 \
        if (!(ok_)) {                                                                                                  \
            (void)fprintf(stderr, "append_bench: %s failed: %s\n", #ok_, failure.text);                                \
            exit(EXIT_INTERNAL);                                                                                       \
        }                                                                                                              \
    while (0)

struct caller {
    struct log_append append;
    uint8_t hash[HASH_LEN];
    uint64_t from_ns;
};

static struct err failure;
static struct node_log *append_log;
static uint64_t *took_ns;
static unsigned want, begun, ended;

static void begin(struct caller *c)
{
    u64be_put(begun++, c->hash);
    c->from_ns = uv_hrtime();
    MUST(node_log_append(append_log, &c->append) == 0);
}

static void on_done(struct log_append *a, const struct err *err)
{
    struct caller *c = a->arg;
    if (err != NULL)
        failure = *err;
    MUST(err == NULL);
    took_ns[ended++] = uv_hrtime() - c->from_ns;
    if (begun < want)
        begin(c);
}

static void on_ready(void *arg, const struct err *err)
{
    if (err != NULL)
        failure = *err;
    *(bool *)arg = true;
}

static void on_stopped(void *arg)
{
    *(bool *)arg = true;
}

static void on_tick(uv_timer_t *t)
{
    (void)t;
    if (append_log != NULL)
        node_log_tick(append_log);
}

static int ascending(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

static double percentile(uint64_t *ns, unsigned count, unsigned percent)
{
    qsort(ns, count, sizeof(*ns), ascending);
    return (double)ns[(uint64_t)(count - 1) * percent / 100] / 1e6;
}

/* What the disk takes for a page: no append can be faster. */
static void measure_disk(const char *folder)
{
    char path[160], page[4096] = "";
    uint64_t ns[SYNCS];
    (void)snprintf(path, sizeof(path), "%s/page", folder);
    int fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    MUST(fd >= 0);
    for (unsigned i = 0; i < SYNCS; i++) {
        uint64_t from = uv_hrtime();
        MUST(pwrite(fd, page, sizeof(page), 0) == sizeof(page) && fdatasync(fd) == 0);
        ns[i] = uv_hrtime() - from;
    }
    close(fd);
    (void)unlink(path);
    double middle = percentile(ns, SYNCS, 50);
    (void)printf("disk: a page and its sync: p50 %.2f ms, p99 %.2f ms\n", middle, percentile(ns, SYNCS, 99));
}

static void measure(struct token_world *w)
{
    uv_loop_t loop;
    uv_timer_t timer;
    struct ask *ask = NULL;
    struct worker_pool *pool = NULL;
    struct store *store = NULL;
    struct caller callers[CALLERS];
    char path[160];
    bool ready = false, stopped = false, idle = false;
    (void)snprintf(path, sizeof(path), "%s/store", w->folder);
    MUST(store_open(path, MAP_BYTES, false, &store, &failure) == 0);
    MUST(uv_loop_init(&loop) == 0 && uv_timer_init(&loop, &timer) == 0);
    MUST(uv_timer_start(&timer, on_tick, LOG_RETRY_MS, LOG_RETRY_MS) == 0);
    MUST(worker_start(&loop, 1, CALLERS, &pool) == 0);
    MUST(ask_start(&loop, w->socket, (unsigned)geteuid(), &ask, &failure) == 0);
    struct node_log_settings s = {.store = store,
                                  .store_thread = pool,
                                  .token = ask_token(ask),
                                  .clock = clock_system(),
                                  .network = "example.test",
                                  .node = "n2"};
    MUST(note_key_make("example.test/n2/log", w->log, &s.key) == 0);
    MUST(node_log_start(&s, on_ready, &ready, &append_log, &failure) == 0);
    while (!ready)
        (void)uv_run(&loop, UV_RUN_ONCE);
    MUST(failure.code == 0);
    uint64_t from = uv_hrtime();
    for (unsigned i = 0; i < CALLERS; i++) {
        struct caller *c = &callers[i];
        struct bytes h = BYTES_OF(c->hash);
        *c = (struct caller){.append = {.done = on_done, .arg = c}};
        c->append.entry = (struct msg_entry){.type = ENTRY_GRANT,
                                             .walk_id = BYTES(c->hash, 16),
                                             .policy_hash = h,
                                             .evidence = h,
                                             .subject = h,
                                             .secret = h,
                                             .link_hash = h,
                                             .response_hash = h};
        begin(c);
    }
    while (ended < want)
        (void)uv_run(&loop, UV_RUN_ONCE);
    double seconds = (double)(uv_hrtime() - from) / 1e9, middle = percentile(took_ns, want, 50);
    (void)printf("append: %u callers: %.0f entries/s, p50 %.2f ms, p99 %.2f ms (%u entries, each signed)\n", CALLERS,
                 want / seconds, middle, percentile(took_ns, want, 99), want);
    node_log_stop(append_log, on_stopped, &stopped);
    while (!stopped)
        (void)uv_run(&loop, UV_RUN_ONCE);
    append_log = NULL;
    worker_stop(pool, on_stopped, &idle);
    while (!idle)
        (void)uv_run(&loop, UV_RUN_ONCE);
    ask_stop(ask, NULL, NULL);
    uv_close((uv_handle_t *)&timer, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&loop);
    store_close(store);
}

int main(int argc, char **argv)
{
    struct token_world w;
    want = argc == 3 ? (unsigned)strtoul(argv[2], NULL, 10) : 50000;
    if (argc < 2 || argc > 3 || want < CALLERS) {
        (void)fputs("usage: append_bench ENFILADE-TOKEND [ENTRIES]   (64 or more; on the disk of $TMPDIR)\n", stderr);
        return EXIT_USAGE;
    }
    took_ns = calloc(want, sizeof(*took_ns));
    MUST(took_ns != NULL && secret_setup(&failure) == 0);
    token_world_new(&w, argv[1], 2);
    token_world_init(&w);
    token_world_start(&w);
    measure_disk(w.folder);
    measure(&w);
    token_world_stop(&w);
    token_world_free(&w);
    free(took_ns);
    return EXIT_DONE;
}
