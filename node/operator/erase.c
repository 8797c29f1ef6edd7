/* erase: removes the salts of own entries and the copies of the same period, from the tables and from the file. */
#include "node/operator/erase.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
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
#include <time.h>
#include <unistd.h>

/* The file shows when each workload was last granted or refused. */
static int erase_last_grants(const struct node_config *config, struct err *err)
{
    char path[PATH_MAX];
    TRY(file_join(config->state, REFUSALS_FILE, path, sizeof(path), err));
    return unlink(path) == 0 || errno == ENOENT ? 0 : file_fault(path, errno, "deleted", err);
}

/* The copies are erased up to the time of entry `below`, and all of them if the log has no such entry yet. */
static int erase_copies(struct store *store, uint64_t below, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *first_kept = NULL;
    struct store_txn *t = NULL;
    struct bytes entry;
    uint64_t size = 0;
    TRY(store_begin(store, false, &t, err));
    int rc = tree_size(t, &size, err);
    if (rc == 0 && below > 0 && below < size && tree_entry(t, below, &entry) == 0)
        rc = entry_parse(entry, &first_kept, err);
    store_abort(t);
    TRY(rc);

    const bool erases_all = below > 0 && below >= size;
    struct names_erasure e = {.own_index = min_u64(below, size), .time_ms = erases_all ? clock_system_now_ms() : 0};
    if (first_kept != NULL)
        e.time_ms = first_kept->entry.time_ms;
    TRY(names_apply_erasure(store, e, erases_all, err));

    char time[32];
    struct tm tm;
    if (e.time_ms > 0 && gmtime_r(&(time_t){(time_t)(e.time_ms / 1000)}, &tm) != NULL &&
        strftime(time, sizeof(time), "%Y-%m-%dT%H:%M:%SZ", &tm) > 0)
        (void)fprintf(stderr, "enfilade-node: erasing this node's copies of all names from before %s\n", time);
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
    struct store_txn *t = NULL;
    if (store_begin(store, false, &t, NULL) == 0)
        (void)!roster_history_each(t, keep_newest, &roster);

    (void)fputs("enfilade-node: these names are gone only once every other HSM node has erased its copies too\n",
                stderr);
    for (size_t i = 0; roster != NULL && i < roster->roster.count; i++) {
        const struct roster_node *n = &roster->roster.nodes[i];
        if ((n->roles & NODE_HSM) != 0 && !str_equal(n->name, own_name))
            (void)fprintf(stderr, "  %s, whose operator is %s\n", n->name, n->operator_);
    }
    store_abort(t);
}

int erase_run(const struct node_config *config, uint64_t below, struct err *err)
{
    struct store *store = NULL;
    struct buf path;
    uint64_t count = 0;
    buf_init(&path, 4096);
    buf_printf(&path, "%s/store", config->state);
    const char *text = buf_cstr(&path);
    int rc = text != NULL ? 0 : ERR_NOMEM;
    if (rc == 0 && access(text, F_OK) != 0)
        rc = err_set(err, ERR_NOT_FOUND, "%s: this node has no store yet", text);
    size_t map_bytes = (size_t)config->store_gib << 30;
    if (rc == 0)
        rc = store_open(text, map_bytes, false, &store, err);
    if (rc == 0 && !mutant("COPIES_ERASED"))
        rc = erase_copies(store, below, err);
    if (rc == 0 && !mutant("SALTS_ERASED"))
        rc = salts_erase(store, 0, below, &count, err);
    if (rc == 0)
        name_other_holders(store, config->name);
    if (rc == 0)
        rc = store_rewrite(store, text, map_bytes, err);
    if (rc == 0)
        rc = erase_last_grants(config, err);
    if (rc == 0)
        (void)printf("erased the salts of %llu entries below %llu\n", (unsigned long long)count,
                     (unsigned long long)below);
    store_close(store);
    buf_done(&path);
    return rc;
}
