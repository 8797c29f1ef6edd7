/* store: the node's LMDB: ledger entries and tiles, grants, documents, denials. Blocking; called on the store thread
 * only, but for store_open, and reads that say so.
 *
 * One writer. A write transaction is a struct store_txn handed to the functions of grant, log and the rest, so that one
 * commit (fdatasync before it returns) holds a whole group. After any storage error the transaction is dead and the
 * in-memory state must be read again. Refuses to write below STORE_FREE_MIN bytes of free disk. Every ERR_STORAGE names
 * the folder and, where there is one, the remedy. LMDB's limits: keys of 1 to 511 bytes; the map never grows by itself.
 * While a transaction reads, nothing that is freed is used again: long reads are made of many short ones.
 *
 *   table         key                              value
 *   entries       u64be index                      entry bytes
 *   nodes         u8 level, u64be index            32 bytes, full subtrees only; level 0 = leaves
 *   checkpoints   u64be size                       signed note, the newest STORE_CHECKPOINTS_MAX
 *   meta          "version"                        u64be; absent: 1 (store_migrate.h)
 *   the others    see the module that owns them */
#ifndef ENFILADE_NODE_STORE_H
#define ENFILADE_NODE_STORE_H

#include "common/base/bytes.h"
#include "common/base/cleanup.h"

#define STORE_VERSION 2u /* the newest that this release reads */
#define STORE_VERSION_KEY "version"
#define STORE_FREE_MIN (64u * 1024u * 1024u)
#define STORE_CHECKPOINTS_MAX 1024u
#define STORE_RESERVE 8u /* one part in so many of the map is not for others' logs */

enum store_table {
    STORE_ENTRIES,
    STORE_NODES,
    STORE_CHECKPOINTS,
    STORE_GRANTS,
    STORE_DOCUMENTS,
    STORE_DENIALS,
    STORE_SALTS,
    STORE_QUOTAS,
    STORE_META,
    STORE_MIRRORS,
    STORE_MIRROR_NODES,
    STORE_FORKS,
    STORE_LOST,
    STORE_HOLDERS,        /* since version 2 */
    STORE_BOARD,          /* likewise */
    STORE_APPROVED,       /* likewise */
    STORE_INPUTS,         /* a store of release 0.2 or earlier lacks it */
    STORE_FEED,           /* likewise */
    STORE_RESERVATIONS,   /* likewise */
    STORE_ITEMS,          /* likewise */
    STORE_REPAIRS,        /* likewise */
    STORE_NAMES,          /* a store of release 0.7 or earlier lacks it */
    STORE_MIRROR_ENTRIES, /* keys: u8 length ‖ name ‖ …; in order among those of one name only */
    STORE_TABLE_COUNT
};

struct store;
struct store_txn;

/* The folder belongs to the caller's uid with mode 0700, or is made so; one process at a time opens it for writing.
 * ERR_STORAGE, ERR_INTEGRITY (store_damage), ERR_NOMEM; ERR_CONFIG: a later release or another version of LMDB wrote
 * it, and it is left as it is. */
MUST_CHECK int store_open(const char *folder, size_t map_bytes, bool read_only, struct store **ret, struct err *err);
uint64_t store_version(const struct store *s); /* that it had when it was opened */
void store_close(struct store *s);
/* LMDB has given up: the write of a meta page failed, and it does not know what the disk holds. Everything is
 * ERR_STORAGE until the process starts again. Any thread. */
bool store_is_stuck(const struct store *s);
/* Was what is stored beyond LMDB's understanding? ERR_INTEGRITY, with the remedy: no new start mends that. Any thread.
 */
MUST_CHECK int store_damage(const struct store *s, struct err *err);
MUST_CHECK int store_begin(struct store *s, bool write, struct store_txn **ret, struct err *err);
MUST_CHECK int store_commit(struct store_txn *t, struct err *err); /* frees t, also on failure */
/* After a failed commit, tries one that changes nothing, to learn whether the disk works again. Otherwise returns 0. */
MUST_CHECK int store_check_writes(struct store *s, struct err *err);
void store_abort(struct store_txn *t); /* NULL is fine */
/* For a transaction that only reads, and that is the last one in its block. */
DEFINE_CLEANUP_POINTER(struct store_txn, store_abort)

/* Ends a transaction whose work had the result `rc`: commits it if that is 0 and it has written something, and
 * otherwise aborts it. Returns the commit's result, or else `rc`. */
MUST_CHECK static inline int store_finish(struct store_txn *t, int rc, bool has_written, struct err *err)
{
    if (rc == 0 && has_written)
        return store_commit(t, err);
    store_abort(t);
    return rc;
}

/* A transaction inside t that can be given up alone; until it ends, t is not touched. A storage error in it kills t
 * too. */
MUST_CHECK int store_begin_nested(struct store_txn *t, struct store_txn **ret, struct err *err);
/* May others' logs grow? ERR_STORAGE when less than the reserve can be written (by the last commit; what a reader of
 * another process keeps does not count, and it is named), or of the disk less than twice STORE_FREE_MIN: that is for
 * the own log, denials and documents. */
MUST_CHECK int store_check_reserve(struct store_txn *t, struct err *err);
struct store_fill {
    uint64_t used, limit; /* bytes. limit: the map, or what the disk leaves of it until mirroring stops */
    uint64_t names;       /* bytes of STORE_NAMES. They are not in `used`, because they give way to all else. */
    bool is_disk;         /* the disk sets the limit */
};
/* By the last commit; any thread of the process that writes. ERR_STORAGE. */
MUST_CHECK int store_fill(struct store *s, struct store_fill *ret, struct err *err);
bool store_is_dead(const struct store_txn *t); /* a storage error happened in it: only store_abort is left */
/* Views are valid until the transaction ends or writes. ERR_NOT_FOUND, ERR_STORAGE. */
MUST_CHECK int store_get(struct store_txn *t, enum store_table table, struct bytes key, struct bytes *ret_value);
MUST_CHECK int store_put(struct store_txn *t, enum store_table table, struct bytes key, struct bytes value,
                         bool only_new, struct err *err); /* only_new: ERR_INTEGRITY when the key exists */
MUST_CHECK int store_delete(struct store_txn *t, enum store_table table, struct bytes key);
/* In key order from `from` (inclusive; empty: from the first); visit returns false to stop and does not write. */
MUST_CHECK int store_scan(struct store_txn *t, enum store_table table, struct bytes from,
                          bool (*visit)(void *arg, struct bytes key, struct bytes value), void *arg);
MUST_CHECK int store_last(struct store_txn *t, enum store_table table, struct bytes *ret_key, struct bytes *ret_value);
MUST_CHECK int store_count(struct store_txn *t, enum store_table table, uint64_t *ret);

#endif
