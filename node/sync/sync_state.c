/* sync_state: reads and writes the rows, and identifies the store's file. */
#include "node/sync/sync_state.h"
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/cleanup.h"
#include "node/store/store_rows.h"

#define FILE_KEY "file"
#define PEER_KEY(peer) STORE_KEY(bytes_str("peer/"), bytes_str(peer))
#define IDENTITY_LEN 24u

/* Inode numbers are reused, so the creation time is needed too. It is 0 on file systems that do not record it. */
static int identify_file(const struct node_config *config, uint8_t ret[IDENTITY_LEN])
{
    char path[PATH_MAX];
    struct statx st = {.stx_mask = 0};
    if (snprintf(path, sizeof(path), "%s/store/data.mdb", config->state) >= PATH_MAX ||
        statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &st) != 0)
        return ERR_IO;

    bool has_time = (st.stx_mask & STATX_BTIME) != 0;
    u64be_put(st.stx_ino, ret);
    u64be_put(has_time ? (uint64_t)st.stx_btime.tv_sec : 0, ret + 8);
    u64be_put(has_time ? st.stx_btime.tv_nsec : 0, ret + 16);
    return 0;
}

enum sync_origin sync_state_origin(const struct node *n)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes recorded = BYTES_NONE;
    uint8_t actual[IDENTITY_LEN];

    int rc = store_begin(n->store, false, &t, NULL);
    if (rc == 0)
        rc = store_get(t, STORE_FEED, bytes_str(FILE_KEY), &recorded);
    bool is_same = rc == 0 && identify_file(n->config, actual) == 0 && bytes_equal(recorded, BYTES_OF(actual));

    if (rc == ERR_NOT_FOUND)
        return SYNC_STORE_NEW;
    return is_same ? SYNC_STORE_INTACT : SYNC_STORE_RESTORED;
}

int sync_state_put_intact(struct store_txn *t, const struct node_config *config)
{
    uint8_t identity[IDENTITY_LEN];
    if (identify_file(config, identity) != 0)
        return 0; /* the next start then treats the store as new or restored */
    return store_put(t, STORE_FEED, bytes_str(FILE_KEY), BYTES_OF(identity), false, NULL);
}

void sync_state_get_cursor(const struct node *n, const char *peer, struct sync_cursor *ret)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct bytes value = BYTES_NONE;
    ret->len = 0;

    const bool is_stored =
        store_begin(n->store, false, &t, NULL) == 0 && store_get(t, STORE_FEED, PEER_KEY(peer), &value) == 0;
    if (is_stored && value.len > 0 && value.len <= sizeof(ret->at)) {
        memcpy(ret->at, value.p, value.len);
        ret->len = value.len;
    }
}

int sync_state_put_cursor(struct store_txn *t, const char *peer, const struct sync_cursor *cursor)
{
    return store_put(t, STORE_FEED, PEER_KEY(peer), BYTES(cursor->at, cursor->len), false, NULL);
}
