/* day_bench: one node's table of grants through a simulated day, at 20 walks a second.
 *
 *   day_bench [HOURS]
 *
 * A real store in $TMPDIR, and the node's own rules for granting and sweeping; a second is one
 * transaction. A thousand devices walk in turn. Beside it, the same with grants that stay for their
 * chain's day. From minute 10 to 25 one more device asks 200 times a second.
 * The log is not in it: that grows by the entry, until the roster's retention.
 *
 * Exit code 1 when one of the thousand is refused, or anything of the greedy one is left. */
#include "common/base/clock.h"
#include "node/release/device_grants.h"
#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define WALKS_PER_S 20u
#define GREEDY_PER_S 200u
#define DEVICES 1000u
#define DAY_MS UINT64_C(86400000)

struct table {
    bool keeps_a_day;
    char folder[PATH_MAX], file[PATH_MAX + 16];
    struct store *store;
    struct grant_cursor cursor;
    uint64_t sessions, live, holders;
    unsigned long served, greedy_served;
};

static struct err err;

static void must(int rc)
{
    if (rc == 0)
        return;
    fprintf(stderr, "day_bench: %s\n", err.text);
    exit(2);
}

static void table_open(struct table *x)
{
    const char *tmp = getenv("TMPDIR");
    snprintf(x->folder, sizeof(x->folder), "%s/enfilade-day-XXXXXX", tmp != NULL ? tmp : "/tmp");
    must(mkdtemp(x->folder) == NULL ? err_set(&err, ERR_IO, "no folder can be made in $TMPDIR") : 0);
    snprintf(x->file, sizeof(x->file), "%s/data.mdb", x->folder);
    must(store_open(x->folder, (size_t)1 << 30, false, &x->store, &err));
}

static void table_close(struct table *x)
{
    store_close(x->store);
    (void)unlink(x->file);
    snprintf(x->file, sizeof(x->file), "%s/lock.mdb", x->folder);
    (void)unlink(x->file);
    (void)rmdir(x->folder);
}

static bool visit(struct table *x, struct store_txn *t, uint64_t device, uint64_t now_ms)
{
    static const uint8_t body[300], answer[210]; /* of a first stage with three members behind it */
    struct grant g = {.not_after_ms = now_ms + DAY_MS, .link_body = BYTES_OF(body), .answer = BYTES_OF(answer)};
    uint8_t who[HASH_LEN] = {0}, sid[HASH_LEN], key[GRANT_KEY_LEN];
    int rc = 0;
    x->sessions++;
    sha256(BYTES(&x->sessions, sizeof(x->sessions)), sid);
    grant_key(sid, 1, 1, key);
    u64be_put(device, who);
    if (!x->keeps_a_day) {
        g.not_after_ms = grant_end(now_ms, g.not_after_ms);
        rc = device_grants_add(t, who, now_ms, &err);
    }
    rc = rc == 0 ? grant_create(t, key, &g, &err) : rc;
    must(rc == ERR_FULL ? 0 : rc);
    return rc == 0;
}

static void pass_second(struct table *x, uint64_t second)
{
    const uint64_t now_ms = DAY_MS + 1000 * second;
    struct store_txn *t = NULL;
    unsigned deleted = 0;
    must(store_begin(x->store, true, &t, &err));
    for (unsigned i = 0; second >= 600 && second < 1500 && i < GREEDY_PER_S; i++)
        x->greedy_served += visit(x, t, DEVICES, now_ms);
    for (unsigned i = 0; i < WALKS_PER_S; i++)
        x->served += visit(x, t, (second * WALKS_PER_S + i) % DEVICES, now_ms);
    if (!x->keeps_a_day) { /* else nothing ends before the day does */
        must(grant_sweep(t, now_ms, CLOCK_SKEW_MS, &x->cursor, &deleted));
        must(device_grants_sweep(t, now_ms, &deleted));
    }
    must(store_count(t, STORE_GRANTS, &x->live));
    must(store_count(t, STORE_HOLDERS, &x->holders));
    must(store_commit(t, &err));
}

int main(int argc, char **argv)
{
    static struct table today, before = {.keeps_a_day = true};
    const unsigned long hours = argc > 1 ? strtoul(argv[1], NULL, 10) : 24;
    must(hours == 0 || hours > 24 ? err_set(&err, ERR_USAGE, "day_bench [HOURS], 1 to 24") : 0);
    table_open(&today);
    table_open(&before);
    printf("hour     asked    served  live grants  disk MiB  heap KiB  served if kept for a day\n");
    for (unsigned long second = 1; second <= hours * 3600; second++) {
        struct stat st;
        pass_second(&today, second);
        pass_second(&before, second);
        if (second % 3600 != 0 || stat(today.file, &st) != 0)
            continue;
        printf("%4lu %9lu %9lu %12lu %9.1f %9zu %25lu\n", second / 3600, second * WALKS_PER_S, today.served,
               (unsigned long)today.live, (double)st.st_size / 1048576, mallinfo2().uordblks / 1024, before.served);
        fflush(stdout);
    }
    printf("%.1f times as many walks were served; the greedy device got %lu of %u\n",
           (double)today.served / (double)before.served, today.greedy_served, 900 * GREEDY_PER_S);
    table_close(&today);
    table_close(&before);
    return today.served == hours * 3600 * WALKS_PER_S && today.holders == 0 && today.live < DEVICE_GRANTS_COUNT_FROM
               ? 0
               : 1;
}
