/* prune: entries below an index leave; the record says so first, then they go.
 *
 * They go in batches: the dirty pages of a million entries would not fit in one transaction. */
#include "node/ledger/held.h"
#include "node/ledger/mirror.h"
#include "node/ledger/names.h"
#include "node/ledger/tree_rows.h"
#include "node/store/store_erase.h"
#include <inttypes.h>
#include <string.h>

/* Of the rows whose keys are prefix and an index, those with an index below limit. */
static int remove_rows(struct store *s, enum store_table table, struct bytes prefix, uint64_t limit, struct err *err)
{
    uint8_t from[HELD_KEY_MAX] = {0}, end[HELD_KEY_MAX];
    uint64_t count = 0;
    if (prefix.len > 0) {
        memcpy(from, prefix.p, prefix.len);
        memcpy(end, prefix.p, prefix.len);
    }
    u64be_put(limit, end + prefix.len);
    return store_erase(s, table, BYTES(from, prefix.len + 8), BYTES(end, prefix.len + 8), &count, err);
}

/* A node leaves when its parent is below the minimum too; the others are what later proofs need. Of the own log those
 * that stand in tiles above the lowest stay as well, for exports: one in 256. */
static int remove_below(struct store *s, struct bytes author, uint64_t minimum, struct err *err)
{
    bool own = author.len == 0;
    uint8_t key[HELD_KEY_MAX];
    size_t len = own ? 0 : held_entry_key(author, 0, key) - 8;
    TRY(remove_rows(s, own ? STORE_ENTRIES : STORE_MIRROR_ENTRIES, BYTES(key, len), minimum, err));
    if (own)
        TRY(remove_rows(s, STORE_CHECKPOINTS, BYTES_NONE, minimum, err));
    for (unsigned level = own ? 0 : MIRROR_NODE_LEVEL; minimum >> (level + 1) > 0; level++) {
        if (own && level > 0 && level % MIRROR_NODE_LEVEL == 0)
            continue;
        key[len] = (uint8_t)level;
        TRY(remove_rows(s, own ? STORE_NODES : STORE_MIRROR_NODES, BYTES(key, len + 1), minimum >> (level + 1) << 1,
                        err));
    }
    return 0;
}

/* ---- the record */

static int check_minimum(uint64_t size, uint64_t minimum, struct err *err)
{
    if (minimum % (UINT64_C(1) << MIRROR_NODE_LEVEL) != 0)
        return err_set(err, ERR_USAGE, "only whole tiles can be pruned: %" PRIu64 " is not a multiple of 256", minimum);
    if (minimum > 0 && minimum >= size)
        return err_set(err, ERR_NOT_FOUND,
                       "cannot prune below entry %" PRIu64 ": %" PRIu64
                       " signed entries are stored, and the last must be kept",
                       minimum, size);
    return 0;
}

/* From now on nothing below the minimum is given out. *minimum: the one in force after this. */
static int write_record(struct store_txn *t, struct bytes author, uint64_t *minimum, struct err *err)
{
    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(t, author, &r, err));

    struct noted newest = r.covered;
    if (author.len == 0)
        TRY(tree_newest(t, &newest, err));
    TRY(check_minimum(newest.head.size, *minimum, err));
    if (*minimum <= r.low.size) {
        *minimum = r.low.size;
        return 0;
    }

    const int rc = held_range(&(struct held_log){t, author}, *minimum, &r.low);
    if (rc != 0)
        return err_set(err, rc, "the hashes below entry %" PRIu64 " cannot be read", *minimum);
    return record_put(t, author, &r, err);
}

int mirror_prune(struct store *s, struct bytes author, uint64_t minimum, struct err *err)
{
    struct store_txn *t = NULL;
    if (!author_is_good(author))
        return err_set(err, ERR_NOT_FOUND, "no such author");
    TRY(store_begin(s, true, &t, err));
    int rc = write_record(t, author, &minimum, err);
    TRY(store_finish(t, rc, true, err));
    TRY(names_erase(s, author, minimum, err));
    return remove_below(s, author, minimum, err);
}
