/* lost: rows of STORE_LOST. */
#include "node/ledger/lost.h"
#include "common/walk/context.h"
#include "node/store/store_rows.h"
#include <inttypes.h>
#include <string.h>

#define WALK_KEY(walk_id) STORE_KEY(bytes_str("w"), BYTES((walk_id).p, WALK_ID_LEN))
#define TIME_KEY_LEN 17u

static void time_key(uint64_t time_ms, uint64_t index, uint8_t ret[TIME_KEY_LEN])
{
    ret[0] = 't';
    u64be_put(time_ms, ret + 1);
    u64be_put(index, ret + 9);
}

int lost_put(struct store_txn *t, const struct msg_entry *e, struct err *err)
{
    uint8_t time[TIME_KEY_LEN];
    if (e->type != ENTRY_GRANT)
        return 0;
    if (e->walk_id.len != WALK_ID_LEN)
        return err_set(err, ERR_FORMAT, "entry %" PRIu64 ": a grant without a walk", e->index);
    time_key(e->time_ms, e->index, time);
    TRY(store_put_numbers(t, STORE_LOST, WALK_KEY(e->walk_id), &e->index, 1, err));
    return store_put(t, STORE_LOST, BYTES_OF(time), e->walk_id, false, err);
}

struct counting {
    uint64_t count, most;
};

static bool count_one(void *arg, struct bytes key, [[maybe_unused]] struct bytes value)
{
    struct counting *c = arg;
    if (key.len != TIME_KEY_LEN || key.p[0] != 't')
        return false; /* the walks come behind the times */
    return ++c->count < c->most;
}

int lost_count(struct store_txn *t, uint64_t from_ms, uint64_t most, uint64_t *ret, struct err *err)
{
    uint8_t key[TIME_KEY_LEN];
    struct counting c = {.most = most};
    time_key(from_ms, 0, key);
    int rc = most > 0 ? store_scan(t, STORE_LOST, BYTES_OF(key), count_one, &c) : 0;
    if (rc != 0)
        return err_set(err, rc, "the table of lost grants cannot be read");
    *ret = c.count;
    return 0;
}

int lost_walk(struct store_txn *t, struct bytes walk_id, uint64_t *ret_index, struct err *err)
{
    struct cursor c;
    if (walk_id.len != WALK_ID_LEN)
        return err_set(err, ERR_INTERNAL, "a walk id of %zu bytes", walk_id.len);
    int rc = store_get(t, STORE_LOST, WALK_KEY(walk_id), &c.left);
    if (rc == ERR_NOT_FOUND)
        return 0;
    if (rc == 0 && (cursor_u64be(&c, ret_index) != 0 || c.left.len != 0))
        rc = ERR_INTEGRITY;
    if (rc != 0)
        return err_set(err, rc, "the table of lost grants cannot be read");
    return err_set(err, ERR_REISSUE,
                   "granted in entry %" PRIu64 ", but this node's disk was rolled back since: the answer is lost",
                   *ret_index);
}
