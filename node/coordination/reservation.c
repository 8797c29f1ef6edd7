/* reservation: compares a requested number with the stored reservations and documents. */
#include "node/coordination/reservation.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/restore_floor.h"
#include "common/documents/revoked.h"
#include "node/base/membership.h"
#include "node/documents/record_store.h"
#include "node/documents/set_aside.h"
#include "node/store/store_rows.h"
#include <string.h>

#define ROW_KEY_MAX (1 + ED25519_PUBLIC_LEN + ENVELOPE_ID_LEN)
#define ROW_KEY(kind, key) STORE_KEY(bytes_str(kind), BYTES(key, ED25519_PUBLIC_LEN))
#define SECRET_KEY(owner, id) STORE_KEY(bytes_str("e"), BYTES(owner, ED25519_PUBLIC_LEN), BYTES(id, ENVELOPE_ID_LEN))
#define ROW_LEN (8 + HASH_LEN)

/* ---- on the loop */

static int prepare_status(const struct shelf *s, const struct document *root, const struct caller *who,
                          const struct msg_reserve *m, struct reservation *r)
{
    const struct document *status = shelf_status(s);
    const struct role_keys *role = &root->root.role[ROLE_STATUS];
    if ((who->rights & LOGIN_STATUS) != 0)
        memcpy(r->key, who->key, sizeof(r->key));
    else if ((who->rights & LOGIN_INVITED) != 0 && m->root_version > root->version)
        r->kind = RESERVATION_NEXT_ROOT;
    else
        return ERR_IDENTITY;

    r->held = status != NULL ? status->version : 0;
    for (size_t i = 0; i < role->count && i < RESERVATION_STATUS_KEYS_MAX; i++)
        memcpy(r->status_keys[r->status_key_count++], role->keys[i].public, ED25519_PUBLIC_LEN);
    return 0;
}

static int add_secret(const struct shelf *s, const uint8_t id[ENVELOPE_ID_LEN], struct reservation *r)
{
    struct reservation_secret *secret = &r->secrets[r->secret_count++];
    uint64_t least = 0;
    memcpy(secret->id, id, sizeof(secret->id));
    TRY(revoked_least_generation(shelf_last_status(s), r->key, id, &least, NULL));

    const struct document *newest = shelf_find_envelope(s, r->key, id);
    const struct document *record = shelf_find_record(s, r->key, id);
    secret->held = least > 0 ? least - 1 : 0;
    if (record != NULL)
        secret->held = max_u64(secret->held, record->version);
    if (newest != NULL)
        secret->held = max_u64(secret->held, newest->version);
    secret->held = max_u64(secret->held, restore_floor(s));
    return 0;
}

static int prepare_secrets(const struct shelf *s, const struct caller *who, const struct msg_reserve *m,
                           struct reservation *r)
{
    if (m->owner.len != sizeof(r->key) || m->id.len != ENVELOPE_ID_LEN || m->more_ids.len % ENVELOPE_ID_LEN != 0 ||
        m->more_ids.len / ENVELOPE_ID_LEN >= RESERVE_IDS_MAX)
        return ERR_FORMAT;

    const struct document *root = shelf_root(s);
    const bool is_member =
        membership_may_put(root, who->key, m->owner.p) || membership_has_taken_over(root, who->key, m->owner.p);
    if ((who->rights & LOGIN_OWNER) == 0 || !is_member)
        return ERR_IDENTITY;

    r->kind = RESERVATION_SECRET;
    memcpy(r->key, m->owner.p, sizeof(r->key));
    memcpy(r->member, who->key, sizeof(r->member));
    r->fence.records_below = m->fence >= RESERVE_FENCE_RECORDS ? m->version : 0;
    r->fence.values_below = m->fence >= RESERVE_FENCE_VALUES ? m->version : 0;

    TRY(add_secret(s, m->id.p, r));
    for (size_t at = 0; at < m->more_ids.len; at += ENVELOPE_ID_LEN)
        TRY(add_secret(s, m->more_ids.p + at, r));
    return 0;
}

int reservation_prepare(const struct shelf *s, const struct caller *who, const struct msg_reserve *m,
                        struct reservation *ret)
{
    const struct document *root = shelf_root(s);
    const struct document *roster = shelf_roster(s);
    struct reservation r = {.kind = RESERVATION_STATUS, .version = m->version};
    if (!who->has_key)
        return ERR_IDENTITY;
    if (m->attempt.len < RESERVATION_ATTEMPT_MIN || m->version > INT64_MAX || m->fence > RESERVE_FENCE_VALUES)
        return ERR_FORMAT;
    if (root == NULL || m->root_version < root->version || (roster != NULL && m->roster_version < roster->version))
        return ERR_DOCUMENTS;

    sha256(m->attempt, r.attempt);
    const bool is_of_status = m->owner.len == 0 && m->id.len == 0 && m->more_ids.len == 0;
    if (is_of_status)
        TRY(prepare_status(s, root, who, m, &r));
    else
        TRY(prepare_secrets(s, who, m, &r));

    *ret = r;
    return 0;
}

/* ---- in the store */

struct row { /* version 0: there is none */
    uint64_t version;
    uint8_t attempt[HASH_LEN];
};

static int read_row(struct store_txn *t, struct bytes key, struct row *ret)
{
    struct cursor c;
    *ret = (struct row){.version = 0};
    int rc = store_get(t, STORE_RESERVATIONS, key, &c.left);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;

    if (cursor_u64be(&c, &ret->version) != 0)
        return ERR_STORAGE;
    if (c.left.len == HASH_LEN)
        memcpy(ret->attempt, c.left.p, HASH_LEN);
    return 0;
}

static void raise_to(uint64_t *highest, uint64_t version)
{
    *highest = max_u64(*highest, version);
}

/* Raises *highest to the numbers in the rows of all keys other than r's. */
static int status_numbers(struct store_txn *t, const struct reservation *r, uint64_t *highest)
{
    static const uint8_t next_root[ED25519_PUBLIC_LEN];
    struct row row;
    for (size_t i = 0; i < r->status_key_count; i++) {
        TRY(read_row(t, ROW_KEY("s", r->status_keys[i]), &row));
        if (memcmp(r->status_keys[i], r->key, sizeof(r->key)) != 0)
            raise_to(highest, row.version);
    }

    TRY(read_row(t, ROW_KEY("s", next_root), &row));
    if (r->kind == RESERVATION_STATUS && row.version <= r->held + RESERVATION_NEXT_ROOT_WINDOW)
        raise_to(highest, row.version);
    return 0;
}

static int stored_numbers(struct store_txn *t, const uint8_t *owner, const uint8_t *id, uint64_t *highest)
{
    struct stored_state stored;
    TRY(record_store_state(t, owner, id, &stored));
    raise_to(highest, stored.state.number);
    raise_to(highest, stored.deleted_below > 0 ? stored.deleted_below - 1 : 0);

    struct envelope_record found;
    const int rc = envelope_store_find(t, owner, id, UINT64_MAX, UINT64_MAX, &found);
    if (rc == 0)
        raise_to(highest, found.generation);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* These numbers stay taken, because a holder may adopt the envelope and workloads may have seen it. */
static void numbers_set_aside(struct store_txn *t, const uint8_t *owner, const uint8_t *id, uint64_t *highest)
{
    struct set_aside_cursor c = set_aside_begin(owner, id);
    if (set_aside_next(t, &c) == 0)
        raise_to(highest, c.row.version);
}

static int count_new_secret(struct store_txn *t, const struct reservation *r, struct err *err)
{
    struct row count;
    TRY(read_row(t, ROW_KEY("n", r->member), &count));
    if (count.version >= RESERVATION_SECRETS_MAX)
        return ERR_FULL;

    TRY(store_check_reserve(t, err));
    count.version++;
    return store_put_numbers(t, STORE_RESERVATIONS, ROW_KEY("n", r->member), &count.version, 1, err);
}

static bool on_count(void *most, struct bytes key, struct bytes value)
{
    uint64_t count = 0;
    if (key.len == 0 || key.p[0] != 'n')
        return false;
    if (cursor_u64be(&(struct cursor){value}, &count) == 0)
        raise_to(most, count);
    return true;
}

uint64_t reservation_most_secrets(struct store_txn *t)
{
    uint64_t most = 0;
    (void)!store_scan(t, STORE_RESERVATIONS, bytes_str("n"), on_count, &most);
    return most;
}

/* `secret` is NULL for the status. */
static int grant(struct store_txn *t, const struct reservation *r, const struct reservation_secret *secret,
                 uint64_t *ret_highest, struct err *err)
{
    const bool is_secret = secret != NULL;
    uint8_t value[ROW_LEN];
    struct bytes key = is_secret ? SECRET_KEY(r->key, secret->id) : ROW_KEY("s", r->key);
    uint64_t others = is_secret ? secret->held : r->held;
    struct row own;

    TRY(read_row(t, key, &own));
    if (is_secret) {
        TRY(stored_numbers(t, r->key, secret->id, &others));
        numbers_set_aside(t, r->key, secret->id, &others);
    } else {
        TRY(status_numbers(t, r, &others));
    }
    if (r->kind == RESERVATION_NEXT_ROOT && own.version > r->held + RESERVATION_NEXT_ROOT_WINDOW)
        own.version = 0; /* it dates from before a new root reset the numbers */

    *ret_highest = max_u64(own.version, others);

    /* Only the attempt that got a number may get it again, so two writers never have the same one. */
    bool is_repeated = own.version == r->version && hash_equal(own.attempt, r->attempt);
    if (r->version <= (is_repeated ? others : *ret_highest) && !mutant("RESERVED_ONCE"))
        return ERR_STALE;
    if (is_repeated)
        return is_secret ? fence_raise(t, r->key, secret->id, r->fence, err) : 0;

    if (r->kind == RESERVATION_NEXT_ROOT && r->version > r->held + RESERVATION_NEXT_ROOT_WINDOW)
        return ERR_FULL;
    if (is_secret && own.version == 0)
        TRY(count_new_secret(t, r, err));

    u64be_put(r->version, value);
    memcpy(value + 8, r->attempt, HASH_LEN);
    TRY(store_put(t, STORE_RESERVATIONS, key, BYTES_OF(value), false, err));
    *ret_highest = r->version;
    return is_secret ? fence_raise(t, r->key, secret->id, r->fence, err) : 0;
}

int reservation_grant(struct store_txn *t, const struct reservation *r, uint64_t *ret_highest, struct err *err)
{
    if (r->kind != RESERVATION_SECRET)
        return grant(t, r, NULL, ret_highest, err);
    for (size_t i = 0; i < r->secret_count; i++)
        TRY(grant(t, r, &r->secrets[i], ret_highest, err));
    return 0;
}

/* ---- copying */

struct listing {
    struct store_txn *txn;
    struct reservation_page *page;
    size_t read_count;
    int rc;
};

static int list_row(struct listing *l, struct bytes key, struct bytes value)
{
    struct reservation_row *row = &l->page->rows[l->page->count];
    struct cursor c = {value};
    uint64_t stored = 0;
    *row = (struct reservation_row){.is_secret = key.p[0] == 'e'};
    if (key.len != (row->is_secret ? ROW_KEY_MAX : 1 + ED25519_PUBLIC_LEN) || cursor_u64be(&c, &row->version) != 0)
        return 0;

    memcpy(row->key, key.p + 1, sizeof(row->key));
    if (row->is_secret) {
        memcpy(row->id, key.p + 1 + sizeof(row->key), sizeof(row->id));
        TRY(stored_numbers(l->txn, row->key, row->id, &stored));
        TRY(fence_read(l->txn, row->key, row->id, &row->fence));
    }
    l->page->count += row->version > stored || row->fence.records_below > 0;
    return 0;
}

static bool on_row(void *arg, struct bytes key, struct bytes value)
{
    struct listing *l = arg;
    if (l->read_count++ >= RESERVATION_PAGE_ROWS && key.len <= sizeof(l->page->next)) {
        memcpy(l->page->next, key.p, key.len);
        l->page->next_len = key.len;
        return false;
    }

    if ((key.p[0] == 'e' || key.p[0] == 's') && l->page->count < RESERVATION_PAGE_ROWS)
        l->rc = list_row(l, key, value);
    return l->rc == 0;
}

int reservation_list(struct store_txn *t, struct bytes from, struct reservation_page *ret)
{
    struct listing l = {.txn = t, .page = ret};
    ret->count = ret->next_len = 0;
    TRY(store_scan(t, STORE_RESERVATIONS, from, on_row, &l));
    return l.rc;
}

/* The row gets no attempt, so the number is not granted to anybody again. */
int reservation_learn(struct store_txn *t, const struct reservation_row *row, struct err *err)
{
    struct bytes key = row->is_secret ? SECRET_KEY(row->key, row->id) : ROW_KEY("s", row->key);
    struct row own;
    TRY(read_row(t, key, &own));

    if (row->version > own.version)
        TRY(store_put_numbers(t, STORE_RESERVATIONS, key, &row->version, 1, err));
    return row->is_secret ? fence_raise(t, row->key, row->id, row->fence, err) : 0;
}
