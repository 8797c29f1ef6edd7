/* forks: proofs that a log forked, kept for ever, and the mark on their author.
 *
 * The author's record counts its forks, so removing only the mark is detected at the next start. */
#include "common/base/cleanup.h"
#include "node/ledger/mirror.h"
#include "node/ledger/mirror_record.h"
#include <string.h>

static int put(struct store_txn *t, struct bytes author, struct bytes fork, bool *ret_new, struct err *err)
{
    uint8_t hash[HASH_LEN];
    struct bytes there;
    uint64_t count = 0;
    sha256(fork, hash);
    int rc = store_get(t, STORE_FORKS, BYTES_OF(hash), &there);
    if (rc == 0)
        return 0;
    if (rc == ERR_NOT_FOUND)
        rc = store_count(t, STORE_FORKS, &count);
    if (rc != 0)
        return err_set(err, rc, "the forks cannot be read");
    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(t, author, &r, err));
    if (r.forks >= FORKS_PER_AUTHOR || (count >= FORKS_MAX && r.forks > 0))
        return 0;

    r.forks++;
    *ret_new = true;
    TRY(store_put(t, STORE_FORKS, BYTES_OF(hash), fork, true, err));
    return record_put(t, author, &r, err);
}

int forks_put(struct store *s, struct bytes fork, bool *ret_new, struct err *err)
{
    char name[AUTHOR_MAX + 1];
    struct store_txn *t = NULL;
    bool is_new = false;
    if (fork.len > FORK_MAX)
        return err_set(err, ERR_TOO_LONG, "the proof of a fork is too long: %zu bytes", fork.len);
    TRY(fork_author(fork, name, sizeof(name), err));
    if (name[0] == '\0' || !author_is_good(bytes_str(name)))
        return err_set(err, ERR_FORMAT, "the proof of a fork names no valid author");
    TRY(store_begin(s, true, &t, err));
    int rc = put(t, bytes_str(name), fork, &is_new, err);
    TRY(store_finish(t, rc, is_new, err));
    *ret_new = is_new;
    return 0;
}

struct each {
    bool (*visit)(void *arg, struct bytes fork);
    void *arg;
};

static bool one(void *arg, [[maybe_unused]] struct bytes key, struct bytes value)
{
    struct each *e = arg;
    return e->visit(e->arg, value);
}

int forks_each(struct store *s, bool (*visit)(void *arg, struct bytes fork), void *arg, struct err *err)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    struct each e = {visit, arg};
    TRY(store_begin(s, false, &t, err));
    int rc = store_scan(t, STORE_FORKS, BYTES_NONE, one, &e);
    return rc == 0 ? 0 : err_set(err, rc, "the forks cannot be read");
}
