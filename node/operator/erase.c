/* erase: removes the salts of own entries and the copies of the same period, from the tables and from the file. */
#include "node/operator/erase.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/ledger/entry.h"
#include "node/base/refusals.h"
#include "node/documents/roster_history.h"
#include "node/ledger/names.h"
#include "node/ledger/tree_rows.h"
#include "node/store/salts.h"
#include "node/store/store_rewrite.h"
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

/* The file shows when each workload was last granted or refused. */
static int erase_last_grants(const struct node_config *config, struct err *err)
{
    char path[PATH_MAX];
    TRY(file_join(config->state, REFUSALS_FILE, path, sizeof(path), err));
    return unlink(path) == 0 || errno == ENOENT ? 0 : file_fault(path, errno, "deleted", err);
}

static int read_entry_time(struct store_txn *t, uint64_t index, uint64_t *ret_ms, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    struct bytes entry;
    const int rc = tree_entry(t, index, &entry);
    if (rc == ERR_INTEGRITY) { /* it was pruned, so it is older than the others */
        *ret_ms = 0;
        return 0;
    }
    if (rc != 0)
        return err_set(err, rc, "cannot read entry %llu", (unsigned long long)index);

    TRY(entry_parse(entry, &m, err));
    *ret_ms = m->entry.time_ms;
    return 0;
}

/* Finds the time of an index, or the index of a time. An index beyond the log's end means all names. */
static int find_erasure(struct store_txn *t, struct erase_limit limit, struct names_erasure *ret, bool *ret_erases_all,
                        struct err *err)
{
    uint64_t size = 0;
    TRY(tree_size(t, &size, err));
    *ret_erases_all = limit.below > 0 && limit.below >= size;
    if (limit.below > 0) {
        *ret = (struct names_erasure){min_u64(limit.below, size), clock_system_now_ms()};
        return *ret_erases_all ? 0 : read_entry_time(t, limit.below, &ret->time_ms, err);
    }

    /* The search begins at the end, because entries from before a reset of the clock may be dated too late. */
    for (*ret = (struct names_erasure){size, limit.before_ms}; ret->own_index > 0; ret->own_index--) {
        uint64_t time_ms = 0;
        TRY(read_entry_time(t, ret->own_index - 1, &time_ms, err));
        if (time_ms < limit.before_ms || time_ms == 0)
            break;
    }
    return 0;
}

static int erase_names(struct store *store, struct erase_limit limit, uint64_t *ret_count, struct err *err)
{
    struct store_txn *t = NULL;
    struct names_erasure e = {0, 0};
    bool erases_all = false;
    uint64_t count = 0, own_count = 0;
    TRY(store_begin(store, false, &t, err));
    int rc = find_erasure(t, limit, &e, &erases_all, err);
    if (rc == 0)
        rc = names_count_erasure(t, e, erases_all, &count, err);
    store_abort(t);
    TRY(rc);

    (void)fprintf(stderr,
                  "enfilade-node: erasing the names of %llu entries: this node's own, and its copies of all names from "
                  "before %s\n",
                  (unsigned long long)count, time_text(e.time_ms).text);

    if (!mutant("COPIES_ERASED"))
        TRY(names_apply_erasure(store, e, erases_all, err));
    if (!mutant("SALTS_ERASED"))
        TRY(salts_erase(store, 0, max_u64(limit.below, e.own_index), &own_count, err));
    *ret_count = limit.below > 0 ? own_count : count;
    return 0;
}

/* The rosters of one change have the same date. */
static bool keep_newest(void *arg, struct bytes note)
{
    struct document **newest = arg, *d = NULL;
    struct bytes text;
    if (note_text(note, &text, NULL) != 0 || document_parse(text, "store", &d, NULL) != 0)
        return true;

    const bool is_older = *newest != NULL && d->issued_ms == (*newest)->issued_ms && d->version < (*newest)->version;
    document_unref(is_older ? d : *newest);
    if (!is_older)
        *newest = d;
    return true;
}

static void name_other_holders(struct store *store, const char *own_name)
{
    CLEANUP_POINTER(document_unref) struct document *roster = NULL;
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    if (store_begin(store, false, &t, NULL) == 0)
        (void)!roster_history_each(t, keep_newest, &roster);

    (void)fputs("enfilade-node: these names are gone only once every other HSM node has erased its copies too\n",
                stderr);
    for (size_t i = 0; roster != NULL && i < roster->roster.count; i++) {
        const struct roster_node *n = &roster->roster.nodes[i];
        if ((n->roles & NODE_HSM) != 0 && !str_equal(n->name, own_name))
            (void)fprintf(stderr, "  %s, whose operator is %s\n", n->name, n->operator_);
    }
}

DEFINE_CLEANUP_POINTER(struct store, store_close)

int erase_run(const struct node_config *config, struct erase_limit limit, struct err *err)
{
    char path[PATH_MAX];
    TRY(file_join(config->state, "store", path, sizeof(path), err));
    if (access(path, F_OK) != 0)
        return err_set(err, ERR_NOT_FOUND, "%s: this node has no store yet", path);

    CLEANUP_POINTER(store_close) struct store *store = NULL;
    const size_t map_bytes = (size_t)config->store_gib << 30;
    uint64_t count = 0;
    TRY(store_open(path, map_bytes, false, &store, err));
    TRY(erase_names(store, limit, &count, err));
    name_other_holders(store, config->name);
    TRY(store_rewrite(store, path, map_bytes, err));
    TRY(erase_last_grants(config, err));

    if (limit.below > 0)
        (void)printf("erased the salts of %llu entries below %llu\n", (unsigned long long)count,
                     (unsigned long long)limit.below);
    else
        (void)printf("erased the names of %llu entries\n", (unsigned long long)count);
    return 0;
}
