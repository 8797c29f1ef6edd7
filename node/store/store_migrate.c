/* store_migrate: runs each migration in batches and stores its progress with each batch. */
#include "node/store/store_migrate.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include <inttypes.h>

#define BOOKMARK_KEY bytes_str("migrating")
#define NEW_KEY bytes_str("new")
#define BOOKMARK_MAX 1024u

static int finish(struct store_txn *t, uint64_t version, struct err *err)
{
    uint8_t value[8];
    uint64_t entry_count = 0;
    u64be_put(version, value);
    if (version == 2 && store_count(t, STORE_ENTRIES, &entry_count) == 0 && entry_count == 0)
        TRY(store_put(t, STORE_META, NEW_KEY, BYTES_OF(value), false, err));

    (void)!store_delete(t, STORE_META, BOOKMARK_KEY); /* it may not exist; after a real failure the put fails too */
    return store_put(t, STORE_META, bytes_str(STORE_VERSION_KEY), BYTES_OF(value), false, err);
}

static int convert(struct store_txn *t, store_batch batch, uint64_t to, bool *ret_done, struct err *err)
{
    struct bytes stored = BYTES_NONE;
    int rc = store_get(t, STORE_META, BOOKMARK_KEY, &stored);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return err_set(err, rc, "cannot read the saved progress");

    CLEANUP(buf_done) struct buf from;
    CLEANUP(buf_done) struct buf next;
    buf_init(&from, BOOKMARK_MAX);
    buf_init(&next, BOOKMARK_MAX);
    buf_put(&from, stored); /* the first write invalidates the view */
    TRY(batch(t, buf_view(&from), &next, err));
    if (!buf_ok(&from) || !buf_ok(&next))
        return err_nomem(err);

    *ret_done = next.len == 0;
    if (*ret_done)
        return finish(t, to, err);
    return store_put(t, STORE_META, BOOKMARK_KEY, buf_view(&next), false, err);
}

static int migrate(struct store *s, store_batch batch, uint64_t to, struct err *err)
{
    bool is_done = false;
    for (uint64_t count = 0; !is_done; count++) {
        struct store_txn *t = NULL;
        if (count % 64 == 1)
            log_info("migrating the store to version %" PRIu64 ": batch %" PRIu64, to, count + 1);

        TRY(store_begin(s, true, &t, err));
        int rc = convert(t, batch, to, &is_done, err);
        if (rc != 0) {
            store_abort(t);
            return err_wrap(err, rc, "migrating the store to version %" PRIu64, to);
        }
        TRY(store_commit(t, err));
    }
    return 0;
}

bool store_is_new(struct store *s)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes value;
    return store_begin(s, false, &t, NULL) == 0 && store_get(t, STORE_META, NEW_KEY, &value) == 0;
}

int store_migrate(struct store *s, const store_batch migrations[STORE_VERSION - 1], struct err *err)
{
    for (uint64_t version = store_version(s); version < STORE_VERSION; version++)
        TRY(migrate(s, migrations[version - 1], version + 1, err));
    return 0;
}
