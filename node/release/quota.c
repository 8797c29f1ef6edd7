/* quota: counters of grants. */
#include "node/release/quota.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/mutant.h"
#include "common/crypto/hash.h"
#include "common/factors/leaves.h"
#include "node/ledger/lost.h"
#include <inttypes.h>
#include <string.h>

#define RECORD_LEN 16u

struct counter {
    uint64_t end_ms, count;
};

struct row { /* a counter as it was found */
    uint8_t key[HASH_LEN];
    struct counter c;
    bool is_new;
};

static const struct policy_template *template_of(const struct quota_facts *f)
{
    return policy_template(&f->policy->policy, f->template != NULL ? f->template : "");
}

/* ---- keys */

static void add_subject(struct th *t, enum quota_per per, const struct quota_facts *f)
{
    const struct envelope *e = &f->envelope->envelope;
    if (per == QUOTA_PER_DEVICE && f->device != NULL)
        th_add_str(t, f->device->id);
    else if (per == QUOTA_PER_DEVICE)
        th_add(t, BYTES(f->device_key, HASH_LEN));
    else if (per == QUOTA_PER_SECRET) {
        th_add(t, BYTES_OF(e->owner));
        th_add(t, BYTES_OF(e->id));
    }
}

static struct th *begin_named(const char *label, const struct quota_terms *q, const struct quota_facts *f)
{
    struct th *t = th_begin(label);
    th_add_str(t, f->policy->name);
    th_add_str(t, template_of(f)->name);
    th_add_str(t, template_of(f)->stages[f->stage - 1].name);
    th_add_u64(t, q->per);
    th_add_u64(t, q->window_ms);
    return t;
}

static void key_by_name(const struct quota_terms *q, const struct quota_facts *f, uint8_t ret[HASH_LEN])
{
    struct th *t = begin_named("stage-quota", q, f);
    add_subject(t, q->per, f);
    th_finish(t, ret);
}

static void key_of_place(const struct quota_terms *q, const struct quota_facts *f, uint8_t ret[HASH_LEN])
{
    th_finish(begin_named("quota-place", q, f), ret);
}

static void key_by_position(const char *label, uint64_t position, const struct quota_terms *q,
                            const struct quota_facts *f, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin(label);
    th_add_str(t, f->policy->name);
    th_add_u64(t, position);
    th_add_u64(t, q->per);
    th_add_u64(t, q->window_ms);
    add_subject(t, q->per, f);
    th_finish(t, ret);
}

/* ---- records */

static int decode(struct bytes record, struct counter *ret)
{
    struct cursor c = {record};
    if (record.len != RECORD_LEN || cursor_u64be(&c, &ret->end_ms) != 0 || cursor_u64be(&c, &ret->count) != 0)
        return ERR_INTEGRITY;
    return 0;
}

/* Finds the counter of the current window. If the clock was set back, a counter of a later window keeps counting, so
 * that this does not renew the quota. But a counter that is more than a window ahead is restarted, because after a
 * reset of the clock it could last for years. */
static int find(struct store_txn *t, const struct quota_terms *q, uint64_t now_ms, struct row *row, struct err *err)
{
    struct bytes record;
    int rc = store_get(t, STORE_QUOTAS, BYTES_OF(row->key), &record);
    row->is_new = rc == ERR_NOT_FOUND;
    if (rc == 0)
        rc = decode(record, &row->c);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return err_set(err, rc, "the table of quotas cannot be read");

    if (rc == ERR_NOT_FOUND || now_ms >= row->c.end_ms || row->c.end_ms - now_ms > 2 * q->window_ms + CLOCK_SKEW_MS)
        row->c = (struct counter){.end_ms = (now_ms / q->window_ms + 1) * q->window_ms};
    return 0;
}

static int put(struct store_txn *t, const uint8_t key[HASH_LEN], const struct counter *c, struct err *err)
{
    CLEANUP(buf_done) struct buf record = {.max = RECORD_LEN};
    buf_u64be(&record, c->end_ms);
    buf_u64be(&record, c->count);
    if (!buf_ok(&record))
        return err_nomem(err);
    return store_put(t, STORE_QUOTAS, BYTES(key, HASH_LEN), buf_view(&record), false, err);
}

static int check_room(struct store_txn *t, struct err *err)
{
    uint64_t count = 0;
    int rc = store_count(t, STORE_QUOTAS, &count);
    if (rc == 0 && count >= QUOTA_MAX)
        rc = ERR_FULL;
    if (rc != 0)
        return err_set(err, rc, "%u quota counters exist, which is the limit; they expire with their windows",
                       QUOTA_MAX);
    return 0;
}

/* ---- the counters of release 0.2 */

static int granted_by_old(struct store_txn *t, const struct quota_facts *f, const struct quota_terms *q,
                          uint64_t now_ms, uint64_t *ret, struct err *err)
{
    struct row place;
    key_of_place(q, f, place.key);
    TRY(find(t, q, now_ms, &place, err));

    const uint64_t position = place.c.count != 0 ? place.c.count : f->stage;
    struct row all, copied;
    key_by_position("quota", position, q, f, all.key);
    key_by_position("quota-copied", position, q, f, copied.key);
    TRY(find(t, q, now_ms, &all, err));
    TRY(find(t, q, now_ms, &copied, err));

    *ret = all.c.count > copied.c.count ? all.c.count - copied.c.count : 0;
    return 0;
}

struct placing {
    struct store_txn *txn;
    const struct shelf *shelf;
    uint64_t now_ms;
    int rc;
    struct err *err;
};

/* The first record of a window is kept, because the policy may have changed since. */
static int place_stage(const struct placing *p, const struct quota_facts *f)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    size_t count = factors_leaves(&template_of(f)->stages[f->stage - 1].factors, leaves);
    for (size_t i = 0; i < count; i++) {
        const struct quota_terms *q = quota_of(leaves[i]);
        if (q == NULL)
            continue;

        struct row place;
        key_of_place(q, f, place.key);
        TRY(find(p->txn, q, p->now_ms, &place, p->err));
        if (place.c.count == 0)
            TRY(put(p->txn, place.key, &(struct counter){place.c.end_ms, f->stage}, p->err));
    }
    return 0;
}

static void place_policy(void *arg, struct document *d)
{
    struct placing *p = arg;
    if (d->type != DOCUMENT_POLICY || d != shelf_policy_in_force(p->shelf, bytes_str(d->name)))
        return;
    for (const struct policy_template *t = d->policy.templates; t < d->policy.templates + d->policy.template_count; t++)
        for (size_t stage = 1; stage <= t->stage_count && p->rc == 0; stage++)
            p->rc = place_stage(p, &(struct quota_facts){.policy = d, .template = t->name, .stage = stage});
}

int quota_record_places(struct store *s, const struct shelf *shelf, uint64_t now_ms, struct err *err)
{
    struct placing p = {.shelf = shelf, .now_ms = now_ms, .err = err};
    uint64_t count = 0;

    TRY(store_begin(s, true, &p.txn, err));
    if (store_count(p.txn, STORE_QUOTAS, &count) == 0 && count > 0)
        shelf_each(shelf, place_policy, &p);

    return store_finish(p.txn, p.rc, count > 0, err);
}

/* ---- counting */

static int count_quota(struct store_txn *t, const struct quota_facts *f, const struct quota_terms *q, uint64_t now_ms,
                       bool take, struct quota_used *ret_used, struct err *err)
{
    struct row own;
    uint64_t granted = 0, lost = 0;
    key_by_name(q, f, own.key);
    TRY(find(t, q, now_ms, &own, err));
    TRY(granted_by_old(t, f, q, now_ms, &granted, err));
    granted += own.c.count + (q->per != QUOTA_PER_SECRET ? f->planned : 0);

    /* Grants whose records were lost count too, so that a rolled-back disk does not renew the quota. */
    uint64_t from_ms = own.c.end_ms > q->window_ms ? own.c.end_ms - q->window_ms : 0;
    TRY(lost_count(t, from_ms, granted < q->count ? q->count - granted : 0, &lost, err));
    if (lost > 0 && granted + lost >= q->count) {
        *ret_used = (struct quota_used){q, own.c.end_ms};
        return err_set(err, ERR_QUOTA,
                       "%" PRIu64 " grants in this window already, and at least %" PRIu64
                       " whose records this node's disk lost; each of those counts against every quota",
                       granted, lost);
    }

    if (granted >= q->count && !(take && mutant("QUOTA_RACE"))) {
        *ret_used = (struct quota_used){q, own.c.end_ms};
        return err_set(err, ERR_QUOTA, "%" PRIu64 " grants in this window already", granted);
    }

    if (own.is_new)
        TRY(check_room(t, err));
    if (!take)
        return 0;

    own.c.count++;
    return put(t, own.key, &own.c, err);
}

/* The policy's parser allows a quota only as the whole tree, or directly under the top `all`. */
static int count_stage(struct store_txn *t, const struct quota_facts *f, uint64_t now_ms, bool take,
                       struct quota_used *ret_used, struct err *err)
{
    const struct factor *top = &template_of(f)->stages[f->stage - 1].factors;
    if (quota_of(top) != NULL)
        return count_quota(t, f, quota_of(top), now_ms, take, ret_used, err);
    for (size_t i = 0; i < top->child_count; i++)
        if (quota_of(&top->children[i]) != NULL)
            TRY(count_quota(t, f, quota_of(&top->children[i]), now_ms, take, ret_used, err));
    return 0;
}

int quota_check(struct store_txn *t, const struct quota_facts *f, uint64_t now_ms, struct quota_used *ret_used,
                struct err *err)
{
    return count_stage(t, f, now_ms, false, ret_used, err);
}

int quota_take(struct store_txn *t, const struct quota_facts *f, uint64_t now_ms, struct quota_used *ret_used,
               struct err *err)
{
    return count_stage(t, f, now_ms, true, ret_used, err);
}

/* ---- sweeping */

struct sweep {
    uint64_t now_ms;
    unsigned looked, found;
    struct quota_cursor next;
    uint8_t key[QUOTA_SWEEP_LOOK][HASH_LEN];
};

static bool find_expired(void *arg, struct bytes key, struct bytes value)
{
    struct sweep *s = arg;
    if (key.len != HASH_LEN)
        return true;

    if (s->looked == QUOTA_SWEEP_LOOK) {
        memcpy(s->next.key, key.p, HASH_LEN);
        s->next.is_set = true;
        return false;
    }

    struct counter c;
    s->looked++;
    if (decode(value, &c) == 0 && s->now_ms >= c.end_ms)
        memcpy(s->key[s->found++], key.p, HASH_LEN);
    return true;
}

int quota_sweep(struct store_txn *t, uint64_t now_ms, struct quota_cursor *cursor, unsigned *ret_deleted)
{
    struct sweep s = {.now_ms = now_ms};
    TRY(store_scan(t, STORE_QUOTAS, cursor->is_set ? BYTES_OF(cursor->key) : BYTES_NONE, find_expired, &s));
    for (unsigned i = 0; i < s.found; i++)
        TRY(store_delete(t, STORE_QUOTAS, BYTES(s.key[i], HASH_LEN)));

    *cursor = s.next;
    *ret_deleted = s.found;
    return 0;
}
