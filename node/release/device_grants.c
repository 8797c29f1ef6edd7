/* device_grants: counts grants per device and minute, so that a counter can expire without tracking its grants. */
#include "node/release/device_grants.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include <inttypes.h>
#include <string.h>

#define KEY_LEN (8 + HASH_LEN)
/* The longest time that a grant can be stored, including one sweep over a full table. */
#define GRANT_LIFETIME_MAX_MS (GRANT_KEEP_MS + CLOCK_SKEW_MS + GRANT_MAX / GRANT_SWEEP_LOOK * 1000u)

static uint64_t first_minute(uint64_t now_ms)
{
    return now_ms > GRANT_LIFETIME_MAX_MS ? (now_ms - GRANT_LIFETIME_MAX_MS) / MINUTE_MS : 0;
}

static int admit(struct store_txn *t, const uint8_t device[HASH_LEN], uint64_t now_ms, bool take, struct err *err)
{
    uint64_t live = 0;
    if (store_count(t, STORE_GRANTS, &live) != 0)
        return err_set(err, ERR_STORAGE, "the table of grants cannot be read");
    if (live < DEVICE_GRANTS_COUNT_FROM)
        return 0;

    /* Add up the device's recent grants. The loop ends with `key` and `newest` at the current minute. */
    uint8_t key[KEY_LEN];
    uint64_t held = 0, newest = 0;
    memcpy(key + 8, device, HASH_LEN);
    for (uint64_t minute = first_minute(now_ms); minute <= now_ms / MINUTE_MS; minute++) {
        struct cursor c = {BYTES_NONE};
        u64be_put(minute, key);
        newest = 0;
        int rc = store_get(t, STORE_HOLDERS, BYTES_OF(key), &c.left);
        if (rc != ERR_NOT_FOUND && (rc != 0 || cursor_u64be(&c, &newest) != 0))
            return err_set(err, ERR_STORAGE, "the table of grants per workload cannot be read");
        held += newest;
    }

    if (live + held >= GRANT_MAX)
        return err_set(err, ERR_FULL,
                       "%" PRIu64 " of %u grants are live, and this workload has had %" PRIu64
                       " recently: the rest is reserved for other workloads; grants expire within minutes",
                       live, GRANT_MAX, held);
    if (!take)
        return 0;

    uint8_t value[8];
    u64be_put(newest + 1, value);
    return store_put(t, STORE_HOLDERS, BYTES_OF(key), BYTES_OF(value), false, err);
}

int device_grants_check(struct store_txn *t, const uint8_t device[HASH_LEN], uint64_t now_ms, struct err *err)
{
    return admit(t, device, now_ms, false, err);
}

int device_grants_add(struct store_txn *t, const uint8_t device[HASH_LEN], uint64_t now_ms, struct err *err)
{
    return admit(t, device, now_ms, true, err);
}

struct ended {
    uint8_t before[8], key[GRANT_SWEEP_LOOK][KEY_LEN];
    unsigned count;
};

static bool find_expired(void *arg, struct bytes key, [[maybe_unused]] struct bytes value)
{
    struct ended *e = arg;
    if (bytes_compare(key, BYTES_OF(e->before)) >= 0)
        return false;
    if (key.len == KEY_LEN)
        memcpy(e->key[e->count++], key.p, KEY_LEN);
    return e->count < GRANT_SWEEP_LOOK;
}

int device_grants_sweep(struct store_txn *t, uint64_t now_ms, unsigned *ret_deleted)
{
    struct ended e = {.count = 0};
    u64be_put(first_minute(now_ms), e.before);
    TRY(store_scan(t, STORE_HOLDERS, BYTES_NONE, find_expired, &e));

    for (unsigned i = 0; i < e.count; i++)
        TRY(store_delete(t, STORE_HOLDERS, BYTES_OF(e.key[i])));
    *ret_deleted = e.count;
    return 0;
}
