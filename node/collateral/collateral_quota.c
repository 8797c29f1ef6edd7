/* collateral_quota: keeps one row of counts for each owner, and one for all of them. */
#include "node/collateral/collateral_quota.h"
#include "common/evidence/build_statement.h"
#include "common/evidence/issuer_keys.h"
#include <string.h>

#define PREFIX "collateral-quota/"
#define PREFIX_LEN (sizeof(PREFIX) - 1)
#define KEY_LEN (PREFIX_LEN + ED25519_PUBLIC_LEN)

/* The first PREFIX_LEN bytes are the key of the row for all owners. */
static void make_key(const struct collateral_quota *q, uint8_t ret[KEY_LEN])
{
    memcpy(ret, PREFIX, PREFIX_LEN);
    memcpy(ret + PREFIX_LEN, q->owner, ED25519_PUBLIC_LEN);
}

static int read_usage(struct store_txn *t, struct bytes key, struct collateral_usage *ret)
{
    struct cursor c = {BYTES_NONE};
    *ret = (struct collateral_usage){.len = 0};

    int rc = store_get(t, STORE_DOCUMENTS, key, &c.left);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    return cursor_u64be(&c, &ret->name_count) == 0 && cursor_u64be(&c, &ret->len) == 0 ? 0 : ERR_STORAGE;
}

int collateral_quota_load(struct store *store, struct collateral_quota *q, struct err *err)
{
    struct store_txn *t = NULL;
    uint8_t key[KEY_LEN];
    make_key(q, key);

    TRY(store_begin(store, false, &t, err));
    int rc = read_usage(t, BYTES_OF(key), &q->own);
    if (rc == 0)
        rc = read_usage(t, BYTES(key, PREFIX_LEN), &q->all);
    store_abort(t);
    if (rc != 0)
        return err_set(err, rc, "cannot read the quotas for collateral: %s", err_advice_text(rc));
    return 0;
}

static struct collateral_usage sum(struct collateral_usage a, struct collateral_usage b)
{
    return (struct collateral_usage){a.name_count + b.name_count, a.len + b.len};
}

static bool exceeds(struct collateral_usage used, unsigned divisor)
{
    return used.name_count > COLLATERAL_SET_NAMES_MAX / divisor || used.len > COLLATERAL_SET_BYTES_MAX / divisor;
}

/* Build statements and issuer keys are limited for each signer instead. */
int collateral_quota_take(struct collateral_quota *q, const struct collateral_set *set,
                          const struct collateral_item *item, struct err *err)
{
    if (bytes_is(item->piece.format, BUILD_ITEM_FORMAT) || bytes_is(item->piece.format, ISSUER_KEYS_FORMAT) ||
        !collateral_set_lacks(set, &item->label))
        return 0;

    const struct collateral_item *held = collateral_set_find(set, bytes_str(item->label.name));
    const size_t held_len = held != NULL ? held->size : 0;
    const struct collateral_usage more = {held == NULL, item->size > held_len ? item->size - held_len : 0};
    const struct collateral_usage own = sum(q->own, more), all = sum(q->all, more);

    const bool is_own = exceeds(own, COLLATERAL_DIVISOR_PER_OWNER);
    if (is_own || exceeds(all, COLLATERAL_DIVISOR_ALL_OWNERS))
        return err_set(err, ERR_QUOTA,
                       "no space for %s: %s quota for collateral is used up; have a role holder import it",
                       item->label.name, is_own ? "this owner's" : "the owners'");

    q->own = own;
    q->all = all;
    return 0;
}

static int write_usage(struct store_txn *t, struct bytes key, struct collateral_usage used, struct err *err)
{
    uint8_t value[16];
    u64be_put(used.name_count, value);
    u64be_put(used.len, value + 8);
    return store_put(t, STORE_DOCUMENTS, key, BYTES_OF(value), false, err);
}

int collateral_quota_save(struct store *store, const struct collateral_quota *q, struct err *err)
{
    struct store_txn *t = NULL;
    uint8_t key[KEY_LEN];
    make_key(q, key);

    TRY(store_begin(store, true, &t, err));
    int rc = write_usage(t, BYTES_OF(key), q->own, err);
    if (rc == 0)
        rc = write_usage(t, BYTES(key, PREFIX_LEN), q->all, err);

    return store_finish(t, rc, true, err);
}
