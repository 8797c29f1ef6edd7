/* store_fence: causes a page split by writing three rows that do not fit in one page, then deletes the first two. */
#include "node/store/store_fence.h"
#include "common/base/minmax.h"
#include "node/store/store_rows.h"
#include <assert.h>
#include <string.h>
#include <unistd.h>

#define PAGE_MAX 32768u /* LMDB uses the system's page size, up to this limit */
#define PADDING_ROWS 3u

int store_fence(struct store_txn *t, enum store_table table, struct bytes prefix, struct err *err)
{
    static const uint8_t padding[PAGE_MAX / 2];
    uint8_t key_bytes[FENCE_PREFIX_MAX + 9], *last = key_bytes + prefix.len + 8;
    const struct bytes key = BYTES(key_bytes, prefix.len + 9);
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    /* Slightly less than half a page, because LMDB moves longer values to overflow pages. */
    const struct bytes value = BYTES(padding, min_size(page, PAGE_MAX) * 15 / 32);

    assert(prefix.len > 0 && prefix.len <= FENCE_PREFIX_MAX);
    memset(key_bytes, 0xff, sizeof(key_bytes));
    memcpy(key_bytes, prefix.p, prefix.len);

    struct bytes next_key, next_value;
    int rc = store_seek(t, table, key, &next_key, &next_value);
    if (rc == 0 && next_key.len > 0) {
        for (*last = 0; *last < PADDING_ROWS; ++*last)
            TRY(store_put(t, table, key, value, false, err));
        for (*last = 0; rc == 0 && *last < PADDING_ROWS - 1; ++*last)
            rc = store_delete(t, table, key);
    }
    if (rc != 0)
        return err_set(err, rc, "cannot read the rows that follow a log");
    return 0;
}
