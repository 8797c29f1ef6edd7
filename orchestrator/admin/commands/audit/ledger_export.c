/* ledger_export: exports a log by running enfilade-node, or by fetching its entries from the running node. */
#include "orchestrator/admin/commands/audit/ledger_export.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/base/subprocess.h"
#include "common/ledger/checkpoint_set.h"
#include "common/ledger/entry.h"
#include "common/ledger/subtrees.h"
#include "common/ledger/tiles.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/leaves.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/ledger/progress.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FETCH_COUNT 1000
#define TILE_LEVELS 8u

/* tiles_write asks for all entries in order, and then for the hashes of every eighth level. */
struct fetching {
    const struct client_node *node;
    uint64_t size, minimum;
    struct message *page;
    struct merkle_range range;
    struct leaves level[TILE_LEVELS]; /* the lowest begins at `minimum` */
    struct err err;                   /* the first */
};

static void on_node(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    struct fetching *f = arg;
    struct leaves *l = &f->level[level / 8];
    const uint64_t at = level == 0 ? index - f->minimum : index;
    if (level % 8 == 0 && f->err.code == 0 && leaves_reserve(l, at + 1, &f->err) == 0)
        memcpy(l->at[at], hash, HASH_LEN);
}

static void on_pruned_node(void *arg, unsigned level, uint64_t index, const uint8_t hash[HASH_LEN])
{
    on_node(arg, level + 8, index, hash);
}

/* One hash stands for each pruned tile of entries. They are the leaves of the tree without its lower eight levels. */
static int fetch_pruned(struct fetching *f)
{
    for (uint64_t from = 0; from < f->minimum && f->err.code == 0; from = f->range.size * TILE_HASHES) {
        const uint64_t count = min_u64((f->minimum - from) / TILE_HASHES, (uint64_t)SUBTREES_MAX);
        const struct message question = {.type = MESSAGE_SUBTREES_GET,
                                         .subtrees_get = {bytes_str(f->node->node), from, from + count * TILE_HASHES}};
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        if (count == 0 || node_access_ask(f->node, &question, MESSAGE_SUBTREES, &m, NULL) != 0 ||
            m->subtrees.hashes.len != count * HASH_LEN)
            return err_set(&f->err, ERR_NOT_FOUND,
                           "the log is pruned below entry %llu, and %s does not supply the hashes of the earlier "
                           "entries: the request failed, or it lost them in a restore. Keep a proof or the "
                           "feed of `audit report` instead",
                           (unsigned long long)f->minimum, f->node->node);

        for (size_t i = 0; i < count; i++)
            merkle_range_append(&f->range, m->subtrees.hashes.p + i * HASH_LEN, on_pruned_node, f);
        progress_report("exporting", f->node->node, from, f->size);
    }

    f->range.size *= TILE_HASHES;
    return f->err.code;
}

static int read_node(void *arg, unsigned level, uint64_t index, uint8_t ret[HASH_LEN])
{
    const struct fetching *f = arg;
    if (level % 8 != 0 || level / 8 >= TILE_LEVELS || index >= f->range.size >> level)
        return ERR_NOT_FOUND;
    memcpy(ret, f->level[level / 8].at[level == 0 ? index - f->minimum : index], HASH_LEN);
    return 0;
}

static int fetch_page(struct fetching *f, uint64_t from)
{
    struct message question = {.type = MESSAGE_ENTRIES_GET, .entries_get = {.from = from, .count = FETCH_COUNT}};
    message_free(f->page);
    f->page = NULL;

    TRY(node_access_ask(f->node, &question, MESSAGE_ENTRIES, &f->page, &f->err));
    if (f->page->entries.from != from || f->page->entries.entries.count == 0)
        return err_set(&f->err, ERR_INTEGRITY, "the node did not return entry %llu", (unsigned long long)from);
    return 0;
}

static int read_entry(void *arg, uint64_t index, struct bytes *ret_view)
{
    struct fetching *f = arg;
    uint8_t leaf[HASH_LEN];
    assert(index == f->range.size);
    if (f->page == NULL || index - f->page->entries.from >= f->page->entries.entries.count)
        TRY(fetch_page(f, index));
    *ret_view = f->page->entries.entries.at[index - f->page->entries.from].entry;

    merkle_leaf(*ret_view, leaf);
    merkle_range_append(&f->range, leaf, on_node, f);
    progress_report("exporting", f->node->node, index, f->size);
    return f->err.code;
}

/* The newest signed checkpoint comes with the entries, and the cosigned ones with the heads. */
static int fetch_newest(void *arg, struct checkpoint_set *ret, struct err *err)
{
    struct fetching *f = arg;
    const struct client_node *node = f->node;
    struct message question = {.type = MESSAGE_ENTRIES_GET, .entries_get = {.from = 0, .count = 1}};
    CLEANUP_POINTER(message_free) struct message *answer = NULL;
    TRY(node_access_ask(node, &question, MESSAGE_ENTRIES, &answer, err));
    f->minimum = answer->entries.from;

    CLEANUP_POINTER(message_free) struct message *heads = node_access_get(node, MESSAGE_HEADS_GET, MESSAGE_HEADS, NULL);
    buf_put(&ret->note[CHECKPOINT_SET_SIGNED], answer->entries.checkpoint);
    if (heads != NULL) {
        buf_put(&ret->note[CHECKPOINT_SET_CONFIRMED], heads->heads.confirmed);
        buf_put(&ret->note[CHECKPOINT_SET_WITNESSED], heads->heads.witnessed);
        buf_put(&ret->witnesses, heads->heads.witnesses);
    }
    return 0;
}

/* The checkpoint decides how much is exported: entries that come later do not matter. */
static int export_running(const struct client_node *node, const char *folder, enum checkpoint_set_kind until,
                          struct err *err)
{
    struct fetching f = {.node = node};
    const struct checkpoint_source source = {fetch_newest, &f, true};
    CLEANUP(checkpoint_set_done) struct checkpoint_set newest;
    struct checkpoint head = {.size = 0};
    struct bytes note = BYTES_NONE;

    checkpoint_set_init(&newest);
    int rc = checkpoint_set_choose(&source, until, &newest, &note, &head, err);
    f.size = head.size;
    if (rc == 0 && f.minimum > 0 && head.size <= f.minimum)
        rc = err_set(err, ERR_UNAVAILABLE, "all entries of that checkpoint are pruned");
    if (rc == 0)
        rc = fetch_pruned(&f);
    if (rc == 0)
        rc = tiles_write(folder, &(struct tiles_source){read_node, read_entry, &f, f.minimum}, head.size, note, err);
    if (f.err.code != 0)
        rc = err_set(err, f.err.code, "%s", f.err.text);
    if (rc == 0)
        rc = checkpoint_set_write(&newest, folder, head.size, err);

    for (unsigned i = 0; i < TILE_LEVELS; i++)
        leaves_done(&f.level[i]);
    message_free(f.page);
    return rc;
}

static int export_stored(const char *config, const char *folder, const char *until, struct err *err)
{
    char program[CLI_PROGRAM_MAX];
    const char *const words[] = {cli_program("enfilade-node", program), "export", "--config", config, "--out", folder,
                                 until != NULL ? "--until" : NULL,      until,    NULL};
    return subprocess_run(words, NULL, err);
}

/* A node that runs as another user is the only one that may open its store. Not even root may do that. */
static bool runs_as_another(const struct client_node *node)
{
    struct stat st;
    return node->control != NULL && stat(node->control, &st) == 0 && st.st_uid != geteuid();
}

int ledger_export(const struct client_node *node, const char *folder, const char *until, struct err *err)
{
    struct err stored = {0}, running = {0};
    enum checkpoint_set_kind kind = CHECKPOINT_SET_BEST;
    TRY(checkpoint_set_kind(until, &kind, err));
    if (node->config == NULL && !node_access_exists(node))
        return err_set(err, ERR_CONFIG, "client.yaml names neither a control socket nor a node.yaml for %s",
                       node->node);

    TRY(tiles_make_folder(folder, err));

    /* Try each way in turn, until one works. */
    if (runs_as_another(node) && export_running(node, folder, kind, NULL) == 0)
        return 0;
    if (node->config != NULL && export_stored(node->config, folder, until, &stored) == 0)
        return 0;
    if (node_access_exists(node) && export_running(node, folder, kind, &running) == 0)
        return 0;

    if (running.code == ERR_INTEGRITY || (running.code == ERR_NOT_FOUND && node->config == NULL))
        return err_set(err, running.code, "%s", running.text);
    return err_set(err, ERR_UNAVAILABLE, "%s: %s%s%s", node->node, stored.text,
                   stored.code != 0 && running.code != 0 ? "; " : "", running.text);
}
