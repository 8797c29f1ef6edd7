/* mirror_load: what is held of one log, recomputed from its entries up, compared with everything that says what it is.
 */
#include "node/ledger/mirror_load.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/ledger/entry.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct load {
    struct held_log log;
    const struct note_key *key;
    struct mirror_record record;
    struct merkle_range range; /* as recomputed */
    uint64_t end;              /* where it stops */
    size_t prefix_len;
    struct err *err;
    int rc;
};

/* The entries below one node: no smaller ones can be told apart. */
static int differs(struct load *l, unsigned level, uint64_t index, const uint8_t stored[HASH_LEN],
                   const uint8_t recomputed[HASH_LEN])
{
    char where[80];
    uint64_t first = index << level, last = ((index + 1) << level) - 1;
    if (level == 0)
        (void)snprintf(where, sizeof(where), "entry %" PRIu64 " was", first);
    else
        (void)snprintf(where, sizeof(where), "one of entries %" PRIu64 " to %" PRIu64 " was", first, last);
    return err_set(l->err, ERR_INTEGRITY, "%.*s: %s altered: hash stored %s, recomputed %s",
                   PRINTF_BYTES(l->log.author), where, hex_text(BYTES(stored, HASH_LEN)).text,
                   hex_text(BYTES(recomputed, HASH_LEN)).text);
}

static void compare_node(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    struct load *l = arg;
    uint8_t stored[HASH_LEN];
    if (level < MIRROR_NODE_LEVEL || l->rc != 0)
        return;
    l->rc = held_node(&l->log, level, index, stored);
    if (l->rc == ERR_INTEGRITY)
        l->rc = err_set(l->err, l->rc, "%.*s: node %" PRIu64 " of level %u (entries %" PRIu64 " on) is missing",
                        PRINTF_BYTES(l->log.author), index, level, index << level);
    else if (l->rc != 0)
        (void)err_set(l->err, l->rc, "%.*s: its nodes cannot be read", PRINTF_BYTES(l->log.author));
    else if (memcmp(stored, hash, HASH_LEN) != 0)
        l->rc = differs(l, level, index, stored, hash);
}

/* Is the tree at this size what the notes of this size say? */
static void compare_notes(struct load *l)
{
    const struct noted *notes[] = {&l->record.newest, &l->record.covered, &l->record.cosigned, &l->record.confirmed};
    uint8_t root[HASH_LEN];
    for (size_t i = 0; i < 4 && l->rc == 0; i++) {
        if (notes[i]->note.len == 0 || notes[i]->head.size != l->range.size)
            continue;
        merkle_range_root(&l->range, root);
        if (!head_is(&notes[i]->head, l->range.size, root))
            l->rc = err_set(l->err, ERR_INTEGRITY, "%.*s: the first %" PRIu64 " entries are not those that were signed",
                            PRINTF_BYTES(l->log.author), l->range.size);
    }
}

static bool load_entry(void *arg, struct bytes key, struct bytes value)
{
    struct load *l = arg;
    uint64_t index = 0;
    uint8_t leaf[HASH_LEN];
    if (!held_key_index(l->log.author, key, l->prefix_len, &index))
        return false; /* the next author's */
    if (index != l->range.size || index >= l->record.held.size) {
        l->rc = err_set(l->err, ERR_INTEGRITY, "%.*s: entry %" PRIu64 " is %s", PRINTF_BYTES(l->log.author),
                        index < l->record.held.size ? l->range.size : index,
                        index < l->record.held.size ? "missing" : "stored, but not listed in the log's metadata");
        return false;
    }
    merkle_leaf(value, leaf);
    merkle_range_append(&l->range, leaf, compare_node, l);
    compare_notes(l);
    return l->rc == 0 && l->range.size < l->end;
}

static int compare_signatures(struct load *l)
{
    const struct noted *notes[] = {&l->record.newest, &l->record.covered, &l->record.cosigned, &l->record.confirmed};
    struct checkpoint c;
    for (size_t i = 0; i < 4; i++)
        if (notes[i]->note.len > 0 && checkpoint_open(notes[i]->note, l->key, &c, l->err) != 0)
            return err_wrap(l->err, ERR_INTEGRITY, "%.*s: the stored checkpoint of size %" PRIu64 " does not verify",
                            PRINTF_BYTES(l->log.author), notes[i]->head.size);
    return 0;
}

/* Where the pruned part ends: its hashes stand in the record and among the nodes. */
static int load_low(struct load *l)
{
    struct merkle_range stored;
    l->range = l->record.low;
    int rc = held_range(&l->log, l->range.size, &stored);
    if (rc == ERR_INTEGRITY || (rc == 0 && !range_is(&stored, &l->range)))
        return err_set(l->err, ERR_INTEGRITY,
                       "%.*s: the hashes of the entries pruned below entry %" PRIu64 " were altered",
                       PRINTF_BYTES(l->log.author), l->range.size);
    if (rc == 0 && l->range.size > 0)
        compare_notes(l);
    if (rc != 0)
        return err_set(l->err, rc, "%.*s: its nodes cannot be read", PRINTF_BYTES(l->log.author));
    return l->rc;
}

/* The recomputed tail against the record's compact range. */
static int compare_range(struct load *l)
{
    const struct merkle_range *held = &l->record.held;
    uint64_t before = 0;
    unsigned at = 0;
    if (l->range.size != held->size)
        return err_set(l->err, ERR_INTEGRITY, "%.*s: entry %" PRIu64 " is missing", PRINTF_BYTES(l->log.author),
                       l->range.size);
    for (unsigned level = 64; level-- > 0;) {
        if ((held->size >> level & 1) == 0)
            continue;
        if (memcmp(held->hash[at], l->range.hash[at], HASH_LEN) != 0)
            return differs(l, level, before >> level, held->hash[at], l->range.hash[at]);
        before += UINT64_C(1) << level;
        at++;
    }
    return 0;
}

static int compare_last(struct load *l)
{
    struct bytes bytes;
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    uint64_t size = l->range.size;
    if (size == l->record.low.size)
        return 0; /* nothing, or all pruned */
    int rc = held_entry(&l->log, size - 1, &bytes);
    if (rc == 0 && (entry_parse(bytes, &m, l->err) != 0 || m->entry.index != size - 1 ||
                    m->entry.time_ms != l->record.order.last_ms))
        rc = ERR_INTEGRITY;
    return rc == 0 ? 0
                   : err_set(l->err, rc, "%.*s: entry %" PRIu64 " does not match the last entry in the log's metadata",
                             PRINTF_BYTES(l->log.author), size - 1);
}

/* As many proofs against it as the record says: who takes the mark away cannot take them all too. */
struct accused {
    struct bytes author;
    uint64_t count;
};

static bool count_fork(void *arg, [[maybe_unused]] struct bytes key, struct bytes fork)
{
    struct accused *a = arg;
    char name[AUTHOR_MAX + 1];
    struct err err;
    if (fork_author(fork, name, sizeof(name), &err) == 0 && bytes_is(a->author, name))
        a->count++;
    return true;
}

static int compare_forks(struct load *l)
{
    struct accused a = {l->log.author, 0};
    int rc = store_scan(l->log.txn, STORE_FORKS, BYTES_NONE, count_fork, &a);
    if (rc == 0 && a.count != l->record.forks)
        return err_set(l->err, ERR_INTEGRITY,
                       "%.*s: %" PRIu64 " proofs of forks are stored, but the log's metadata lists %" PRIu64,
                       (int)a.author.len, a.author.p, a.count, l->record.forks);
    return rc == 0 ? 0 : err_set(l->err, rc, "the forks cannot be read");
}

static int load_entries(struct load *l)
{
    uint8_t key[HELD_KEY_MAX];
    size_t len = held_entry_key(l->log.author, l->range.size, key);
    l->prefix_len = len - 8;
    int rc = store_scan(l->log.txn, STORE_MIRROR_ENTRIES, BYTES(key, len), load_entry, l);
    if (rc != 0)
        return err_set(l->err, rc, "%.*s: its entries cannot be read", PRINTF_BYTES(l->log.author));
    TRY(l->rc);
    if (!l->record.exists)
        return err_set(l->err, ERR_NOT_FOUND, "%.*s: this node has no copy of its log", PRINTF_BYTES(l->log.author));
    bool has_more = l->range.size == l->end && l->end < l->record.held.size;
    return has_more ? 0 : compare_range(l);
}

static int skip_to_tail(struct load *l)
{
    uint64_t tail = lazy_verify_tail_start(l->log.author, l->range.size, l->record.held.size);
    int rc = held_read_range(&l->log, tail, &l->range, l->err);
    return rc == 0 ? 0 : err_wrap(l->err, rc, "%.*s", PRINTF_BYTES(l->log.author));
}

static int load_copy(struct load *l, bool is_damaged)
{
    TRY(record_get(l->log.txn, l->log.author, &l->record, l->err));
    TRY(compare_forks(l));
    TRY(load_low(l));
    if (!is_damaged)
        TRY(skip_to_tail(l));
    TRY(load_entries(l));
    TRY(compare_last(l));
    return compare_signatures(l);
}

int mirror_load(struct store *s, struct bytes author, const struct note_key *log_key, struct mirror_state *ret,
                struct err *err)
{
    struct load l = {.log.author = author, .key = log_key, .end = UINT64_MAX, .err = err};
    if (author.len == 0 || !author_is_good(author))
        return err_set(err, ERR_NOT_FOUND, "no such author");
    TRY(store_begin(s, false, &l.log.txn, err));
    bool is_damaged = lazy_verify_is_marked_damaged(&l.log);
    int rc = load_copy(&l, is_damaged);
    if (rc == 0)
        rc = mirror_state(l.log.txn, author, ret, err);
    record_done(&l.record);
    store_abort(l.log.txn);
    if ((rc == 0 || rc == ERR_NOT_FOUND) && is_damaged)
        (void)!lazy_verify_mark_damaged(s, author, false, NULL); /* else the next start is slow too */
    return rc;
}

int mirror_scrub(struct store *s, struct bytes author, uint64_t count, struct scrub_progress *io, struct err *err)
{
    struct load l = {.log.author = author, .err = err};
    TRY(store_begin(s, false, &l.log.txn, err));
    int rc = record_get(l.log.txn, author, &l.record, err);
    if (rc == 0)
        rc = load_low(&l);
    if (io->range.size > l.range.size)
        l.range = io->range;
    l.end = l.range.size + count;
    if (rc == 0)
        rc = load_entries(&l);
    *io = (struct scrub_progress){l.range, rc == 0 ? l.record.held.size - l.range.size : 0};
    record_done(&l.record);
    store_abort(l.log.txn);
    return rc;
}
