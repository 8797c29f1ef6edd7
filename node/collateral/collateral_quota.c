/* collateral_quota: keeps one row of counts for each owner, and one for all of them. */
#include "node/collateral/collateral_quota.h"
#include "common/base/cleanup.h"
#include "common/evidence/build_statement.h"
#include "common/evidence/issuer_keys.h"
#include "node/store/store_rows.h"
#include <string.h>

#define ALL_KEY bytes_str("collateral-quota/")
#define OWN_KEY(quota) STORE_KEY(ALL_KEY, BYTES_OF((quota)->owner))

static int read_usage(struct store_txn *t, struct bytes key, struct collateral_usage *ret)
{
    uint64_t numbers[2];
    const int rc = store_get_numbers(t, STORE_DOCUMENTS, key, numbers, 2);
    *ret = (struct collateral_usage){numbers[0], numbers[1]};
    return rc;
}

int collateral_quota_load(struct store *store, struct collateral_quota *q, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;

    TRY(store_begin(store, false, &t, err));
    int rc = read_usage(t, OWN_KEY(q), &q->own);
    if (rc == 0)
        rc = read_usage(t, ALL_KEY, &q->all);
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
    return store_put_numbers(t, STORE_DOCUMENTS, key, (uint64_t[]){used.name_count, used.len}, 2, err);
}

int collateral_quota_save(struct store *store, const struct collateral_quota *q, struct err *err)
{
    struct store_txn *t = NULL;

    TRY(store_begin(store, true, &t, err));
    int rc = write_usage(t, OWN_KEY(q), q->own, err);
    if (rc == 0)
        rc = write_usage(t, ALL_KEY, q->all, err);

    return store_finish(t, rc, true, err);
}
