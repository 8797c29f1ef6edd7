/* standing_uses: reads and increments the counters. */
#include "node/approvals/standing_uses.h"
#include "common/base/mutant.h"
#include "node/approvals/approval_table.h"
#include "node/ledger/lost.h"
#include "node/store/store_rows.h"
#include <inttypes.h>
#include <string.h>

static int count(struct store_txn *t, const struct approval *standing, const char *node, bool take, uint64_t *ret_count,
                 struct err *err)
{
    struct row_key key = {.kind = ROW_USES};
    struct cursor row;
    uint64_t used = 0;
    memcpy(key.hash, standing->hash, HASH_LEN);
    int rc = approval_table_get(t, &key, &row.left);
    if (rc == 0 && cursor_u64be(&row, &used) != 0)
        rc = ERR_INTEGRITY;
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return err_set(err, rc, "cannot read the use counter of a standing approval");

    /* Grants whose records were lost count as uses, so that a rolled-back disk does not give uses back. */
    uint64_t share = approval_uses_for_node(standing, node), lost = 0;
    uint64_t from_ms = standing->issued_ms > CLOCK_SKEW_MS ? standing->issued_ms - CLOCK_SKEW_MS : 0;
    TRY(lost_count(t, from_ms, used < share ? share - used : 0, &lost, err));
    *ret_count = used + lost;
    if (used + lost >= share && !mutant("STANDING_USES"))
        return err_set(err, ERR_APPROVALS, "the standing approval's %" PRIu64 " uses at this node are exhausted",
                       share);
    if (!take)
        return 0;

    ++*ret_count;
    return approval_table_put(t, &key, standing->expires_ms, STORE_NUMBER(used + 1), err);
}

int standing_uses_check(struct store_txn *t, const struct approval *standing, const char *node, uint64_t *ret_count,
                        struct err *err)
{
    return count(t, standing, node, false, ret_count, err);
}

int standing_uses_take(struct store_txn *t, const struct approval *standing, const char *node, uint64_t *ret_count,
                       struct err *err)
{
    return count(t, standing, node, true, ret_count, err);
}
