/* departed_logs: prunes a long copy in steps, then deletes the rest and its metadata in one transaction. */
#include "node/ledger/departed_logs.h"
#include "node/ledger/held.h"
#include "node/ledger/names.h"
#include "node/ledger/retention.h"
#include "node/store/store_rows.h"
#include <stdio.h>
#include <string.h>

#define MARK "departed/"

struct next_key {
    struct bytes after;
    uint8_t key[HELD_KEY_MAX];
    size_t len; /* 0: none */
};

static bool take_key(void *arg, struct bytes key, [[maybe_unused]] struct bytes value)
{
    struct next_key *n = arg;
    if (bytes_equal(key, n->after) || key.len > sizeof(n->key))
        return true;

    memcpy(n->key, key.p, key.len);
    n->len = key.len;
    return false;
}

static int remove_rows(struct store_txn *t, enum store_table table, struct bytes author)
{
    uint8_t first[HELD_KEY_MAX];
    const struct bytes prefix = BYTES(first, held_entry_key(author, 0, first) - 8);
    for (;;) {
        struct next_key n = {.after = prefix};
        TRY(store_scan(t, table, prefix, take_key, &n));
        if (n.len < prefix.len || memcmp(n.key, prefix.p, prefix.len) != 0)
            return 0;
        TRY(store_delete(t, table, BYTES(n.key, n.len)));
    }
}

struct copy {
    char author[AUTHOR_MAX + 1], mark[sizeof(MARK) + AUTHOR_MAX];
    uint64_t prune_to; /* if not 0, the copy is too long for one transaction and is first pruned to here */
    bool must_stay, is_removed;
};

static int remove_copy(struct store_txn *t, struct copy *c, struct err *err)
{
    const struct bytes author = bytes_str(c->author);
    CLEANUP(record_done) struct mirror_record r;
    TRY(record_get(t, author, &r, err));
    if (r.forks > 0)
        return 0;
    if (r.low.size + RETENTION_STEP < r.covered.head.size) {
        c->prune_to = r.low.size + RETENTION_STEP;
        return 0;
    }

    TRY(remove_rows(t, STORE_MIRROR_ENTRIES, author));
    TRY(remove_rows(t, STORE_MIRROR_NODES, author));
    TRY(store_delete(t, STORE_MIRRORS, author));
    c->is_removed = true;
    return store_delete(t, STORE_META, bytes_str(c->mark));
}

static int update_departure(struct store_txn *t, const struct document *roster, uint64_t now_ms, struct copy *c,
                            struct err *err)
{
    const struct roster_node *member = roster_find(roster, bytes_str(c->author));
    const uint64_t keep_ms = roster->roster.retention_days * RETENTION_DAY_MS;
    struct cursor stored = {BYTES_NONE};
    uint64_t since_ms = 0;

    int rc = store_get(t, STORE_META, bytes_str(c->mark), &stored.left);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return rc;

    if (member != NULL && (member->roles & NODE_HSM) != 0)
        return rc == 0 ? store_delete(t, STORE_META, bytes_str(c->mark)) : 0;

    /* The first pass that finds the author gone only stores the time. */
    if (cursor_u64be(&stored, &since_ms) != 0)
        return store_put(t, STORE_META, bytes_str(c->mark), STORE_NUMBER(now_ms), false, err);

    const bool is_due = keep_ms > 0 && now_ms > since_ms && now_ms - since_ms >= keep_ms;
    if (!is_due || c->must_stay)
        return 0;
    return remove_copy(t, c, err);
}

/* c->author stays empty when there is none. */
static int find_next(struct store_txn *t, const char *after, struct copy *c)
{
    /* A space sorts after the key of this node's own log and before all names. */
    struct next_key n = {.after = bytes_str(after[0] != '\0' ? after : " ")};
    TRY(store_scan(t, STORE_MIRRORS, n.after, take_key, &n));

    if (name_ok(BYTES(n.key, n.len)))
        memcpy(c->author, n.key, n.len);
    (void)snprintf(c->mark, sizeof(c->mark), MARK "%s", c->author);
    return 0;
}

int departed_logs_step(struct store *s, const struct document *roster, uint64_t now_ms,
                       struct departed_logs_scan *round, struct err *err)
{
    struct store_txn *t = NULL;
    struct copy c = {.must_stay = round->only_marks};

    int rc = store_begin(s, true, &t, err);
    if (rc == 0)
        rc = find_next(t, round->after, &c);
    round->is_over = c.author[0] == '\0';
    if (!round->is_over)
        rc = update_departure(t, roster, now_ms, &c, err);
    rc = store_finish(t, rc, true, err);

    if (rc == 0 && c.prune_to > 0)
        rc = mirror_prune(s, bytes_str(c.author), c.prune_to, err);
    if (rc == 0 && c.is_removed)
        rc = names_erase(s, bytes_str(c.author), UINT64_MAX, err);

    if (rc != 0 || c.prune_to == 0)
        memcpy(round->after, c.author, sizeof(c.author));
    round->is_removed = rc == 0 && c.is_removed;
    return err_complete(err, rc);
}
