/* remote_cache: reads and writes the cache directory under a lock, because several commands may share it.
 *
 * The directory is an ordinary directory of documents, which the loader and a workload can read. Statuses that await a
 * merge would conflict there, so their files are hidden. */
#include "orchestrator/client/remote/remote_cache.h"
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/documents/folder.h"
#include "common/documents/parts_files.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_parts.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_connection.h"
#include "orchestrator/client/remote/remote_policies.h"
#include "orchestrator/client/remote/remote_roots.h"
#include "orchestrator/client/remote/remote_voters.h"
#include "orchestrator/documents/depot.h"
#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define UNMERGED_PREFIX ".status-"
#define FILE_NAME_MAX 128u

/* ---- views */

bool remote_view_lists(const struct remote_node *n, const uint8_t hash[HASH_LEN])
{
    if (n->view == NULL)
        return false;

    for (size_t i = 0; i < n->view->view.documents.count; i++) {
        const struct bytes listed = n->view->view.documents.at[i].hash;
        if (listed.len == HASH_LEN && hash_equal(listed.p, hash))
            return true;
    }
    return false;
}

const struct msg_document_version *remote_view_entry(const struct remote_node *n, enum document_type type)
{
    if (n->view == NULL)
        return NULL;

    const struct msg_document_version *newest = NULL;
    for (size_t i = 0; i < n->view->view.documents.count; i++) {
        const struct msg_document_version *e = &n->view->view.documents.at[i];
        if (document_type_from(e->type) == type && e->hash.len == HASH_LEN &&
            (newest == NULL || e->version > newest->version))
            newest = e;
    }
    return newest;
}

/* Returns whether a majority has sent a View. */
static bool count_holders(const struct remote *r, struct remote_candidates *candidates)
{
    size_t view_count = 0;
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        if (!n->is_voter)
            continue;

        view_count += n->view != NULL;
        for (size_t k = 0; k < candidates->count; k++)
            candidates->at[k].holder_count += remote_view_lists(n, candidates->at[k].hash);
    }
    return view_count > 0 && view_count >= r->majority;
}

/* ---- reading */

typedef void (*visit_file)(void *arg, const char *path, const char *name);

/* Leaves out the policies that the remote has not selected, unless that is NULL. */
static void each_file(struct remote *r, const char *directory, visit_file visit, void *arg)
{
    DIR *dir = opendir(directory);
    if (dir == NULL)
        return;

    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        const bool is_unmerged = bytes_start_with(bytes_str(e->d_name), UNMERGED_PREFIX);
        const bool is_omitted = r != NULL && remote_policies_omit_file(r, e->d_name);
        if (!is_omitted && folder_is_document_name(e->d_name + is_unmerged))
            visit(arg, path_in(directory, e->d_name).text, e->d_name);
    }
    (void)closedir(dir);
}

static struct remote_candidate *add_cached(struct remote_candidates *candidates, struct bytes note, bool is_unmerged)
{
    struct remote_candidate *c = remote_candidates_add(candidates, note, false);
    if (c != NULL && is_unmerged)
        c->is_unmerged = true;
    return c;
}

static void add_file(void *candidates, const char *path, const char *name)
{
    CLEANUP(buf_done) struct buf note = {0};
    if (file_read(path, NOTE_MAX, &note, NULL) == 0)
        (void)add_cached(candidates, buf_view(&note), bytes_start_with(bytes_str(name), UNMERGED_PREFIX));
}

struct holding {
    const struct remote *remote;
    struct remote_candidates *candidates;
};

static void add_held(void *arg, struct document *d)
{
    const struct holding *h = arg;
    if (d->type == DOCUMENT_POLICY && remote_policies_omit(h->remote, bytes_str(d->name)))
        return;

    bool is_unmerged = false;
    for (size_t i = 1; i < h->remote->status_count; i++)
        is_unmerged = is_unmerged || d == h->remote->statuses[i];

    struct remote_candidate *c = add_cached(h->candidates, d->note, is_unmerged);
    if (c != NULL && h->remote->cache_error.code != 0)
        c->parts = d->parts;
}

void remote_cache_each(const struct remote *r, void (*visit)(void *arg, struct document *d), void *arg)
{
    struct remote_state merged = remote_cache_state(r);
    if (merged.status_count > 1)
        merged.status_count = 1;
    remote_state_each(&merged, visit, arg);
}

/* ---- writing */

struct writing {
    const char *directory;
    const struct remote_state *state;
    struct buf names; /* of the files that belong there, FILE_NAME_MAX bytes each */
    struct err *err;
    int rc;
};

static void name_file(const struct remote_state *s, const struct document *d, char ret[FILE_NAME_MAX])
{
    const char *type = document_type_name(d->type);
    const bool has_name = document_type_info(d->type)->name_key != NULL;
    char hex[17];
    hex_encode(BYTES(d->hash, 8), hex);
    memset(ret, 0, FILE_NAME_MAX);

    if (d->type == DOCUMENT_ROOT)
        (void)snprintf(ret, FILE_NAME_MAX, "root-%" PRIu64 ".note", d->version);
    else if (d->type == DOCUMENT_REMOVAL)
        (void)snprintf(ret, FILE_NAME_MAX, "removal-%s.note", hex);
    else if (has_name && d == shelf_find(s->shelf, d->type, bytes_str(d->name)))
        (void)snprintf(ret, FILE_NAME_MAX, "%s-%s.note", type, d->name);
    else if (has_name)
        (void)snprintf(ret, FILE_NAME_MAX, "%s-%s@%" PRIu64 ".note", type, d->name, d->version);
    else if (d == shelf_find(s->shelf, d->type, BYTES_NONE) || d == shelf_last_status(s->shelf))
        (void)snprintf(ret, FILE_NAME_MAX, "%s.note", type);
    else if (d == shelf_baseline(s->shelf, d->type))
        (void)snprintf(ret, FILE_NAME_MAX, "%s-step.note", type);
    else
        (void)snprintf(ret, FILE_NAME_MAX, UNMERGED_PREFIX "%s.note", hex);
}

struct path remote_cache_path(const struct remote *r, const struct document *d)
{
    const struct remote_state state = remote_cache_state(r);
    char name[FILE_NAME_MAX];
    name_file(&state, d, name);
    return path_in(r->config != NULL ? r->config->documents : ".", name);
}

static int write_if_changed(const char *directory, const char *name, const struct document *d, struct err *err)
{
    const struct path path = path_in(directory, name);
    CLEANUP(buf_done) struct buf there = {0};
    if (file_read(path.text, NOTE_MAX, &there, NULL) == 0 && bytes_equal(buf_view(&there), d->note))
        return 0;

    TRY(parts_save(d->parts, directory, now_ms(), err));
    return file_write(path.text, d->note, 0644, err);
}

static void write_document(void *arg, struct document *d)
{
    struct writing *w = arg;
    char name[FILE_NAME_MAX];
    if (w->rc != 0 || !document_type_info(d->type)->is_of_network)
        return;

    name_file(w->state, d, name);
    buf_put(&w->names, BYTES_OF(name));
    w->rc = write_if_changed(w->directory, name, d, w->err);

    /* The next status replaces the file of a lift that is in force, and a new root may drop that baseline before. */
    if (w->rc == 0 && d == shelf_baseline(w->state->shelf, DOCUMENT_STATUS))
        w->rc = write_if_changed(w->directory, "status-step.note", d, w->err);
}

/* Only a file with a name that name_file makes is deleted, so that a file which the user put there is not lost.
 * The status's baseline stays even if a new root has dropped it, because it shows what has been lifted. */
static void remove_if_obsolete(void *arg, const char *path, const char *name)
{
    static const char *const prefixes[] = {"root-",           "policy-",  "inventory.",
                                           "inventory-step.", "removal-", UNMERGED_PREFIX};
    const struct writing *w = arg;
    for (size_t at = 0; at < w->names.len; at += FILE_NAME_MAX)
        if (str_equal((const char *)w->names.p + at, name))
            return;

    for (size_t i = 0; i < COUNT_OF(prefixes); i++)
        if (bytes_start_with(bytes_str(name), prefixes[i]))
            (void)unlink(path);
}

static int write_state(struct remote *r, const char *directory, const struct remote_state *state, struct err *err)
{
    struct writing w = {.directory = directory, .state = state, .err = err};
    buf_init(&w.names, (size_t)FOLDER_FILES_MAX * FILE_NAME_MAX);
    remote_state_each(state, write_document, &w);
    if (w.rc == 0 && buf_ok(&w.names))
        each_file(r, directory, remove_if_obsolete, &w);
    buf_done(&w.names);
    return w.rc;
}

int remote_cache_write(const char *directory, const struct remote_state *state, struct err *err)
{
    return write_state(NULL, directory, state, err);
}

/* A full disk must not stop a revocation or a renewal. No status depends on the cache for its safety, because a
 * majority has to confirm the documents and reserve its number. */
static int write_or_note_error(struct remote *r, const struct remote_state *state, struct err *err)
{
    if (!r->private->signs_status)
        return write_state(r, r->config->documents, state, err);

    r->cache_error = (struct err){0};
    (void)write_state(r, r->config->documents, state, &r->cache_error);
    return 0;
}

int remote_cache_save_parts(const struct remote *r, const struct shelf *next, struct parts *p)
{
    const int rc = parts_save(p, r->config->documents, now_ms(), NULL);
    if (rc == 0 || !r->private->signs_status)
        return rc;

    TRY(parts_load_all(p, NULL));
    shelf_preload_parts(next, p);
    return 0;
}

/* ---- adopting a state */

static bool is_same_endpoint(const struct roster_node *a, const struct roster_node *b)
{
    if (a->address_count != b->address_count)
        return false;
    for (size_t i = 0; i < a->address_count; i++)
        if (!str_equal(a->addresses[i], b->addresses[i]))
            return false;
    return bytes_equal(BYTES(a->identity.der, a->identity.len), BYTES(b->identity.der, b->identity.len));
}

static struct remote_node *find_same_node(const struct remote *r, const struct roster_node *entry)
{
    for (size_t i = 0; i < r->count; i++)
        if (str_equal(r->nodes[i]->name, entry->name) && is_same_endpoint(r->nodes[i]->connection->entry, entry))
            return r->nodes[i];
    return NULL;
}

static void free_nodes_except(struct remote_node **nodes, size_t count, struct remote_node *const *kept,
                              size_t kept_count)
{
    for (size_t i = 0; i < count; i++) {
        bool is_kept = false;
        for (size_t k = 0; k < kept_count && !is_kept; k++)
            is_kept = kept[k] == nodes[i];
        if (!is_kept)
            remote_node_free(nodes[i]);
    }
    free(nodes);
}

/* A node that stays in the roster keeps its connection. */
static int adopt_roster(struct remote *r, struct document *roster, struct err *err)
{
    const size_t count = roster->roster.count;
    struct remote_node **nodes = calloc(count + 1, sizeof(*nodes));
    if (nodes == NULL)
        return err_nomem(err);

    for (size_t i = 0; i < count; i++) {
        nodes[i] = find_same_node(r, &roster->roster.nodes[i]);
        if (nodes[i] == NULL)
            nodes[i] = remote_node_new(r, &roster->roster.nodes[i]);
        if (nodes[i] == NULL) {
            free_nodes_except(nodes, i, r->nodes, r->count);
            return err_nomem(err);
        }
    }

    free_nodes_except(r->nodes, r->count, nodes, count);
    for (size_t i = 0; i < count; i++) {
        nodes[i]->connection->entry = &roster->roster.nodes[i];
        nodes[i]->roles = roster->roster.nodes[i].roles;
    }

    r->nodes = nodes;
    r->count = count;
    document_unref(r->private->roster);
    r->private->roster = document_ref(roster);
    return 0;
}

static void add_to_digest(void *digest, struct document *d)
{
    uint8_t both[2 * HASH_LEN];
    memcpy(both, digest, HASH_LEN);
    sha256(d->note, both + HASH_LEN);
    sha256(BYTES_OF(both), digest);
}

struct remote_state remote_cache_state(const struct remote *r)
{
    struct remote_state s = {.shelf = r->shelf, .status_count = r->status_count};
    memcpy(s.statuses, r->statuses, sizeof(s.statuses));
    return s;
}

/* Exchanges the remote's state with *state, unless they are equal. */
static int adopt(struct remote *r, struct remote_state *state, struct err *err)
{
    uint8_t digest[HASH_LEN] = {remote_policies_are_partial(state->shelf)};
    remote_state_each(state, add_to_digest, digest);
    if (hash_equal(digest, r->private->state_digest))
        return 0;

    TRY(adopt_roster(r, shelf_roster(state->shelf), err));
    const struct remote_state previous = remote_cache_state(r);
    r->shelf = state->shelf;
    r->status_count = state->status_count;
    memcpy(r->statuses, state->statuses, sizeof(r->statuses));
    *state = previous;

    memcpy(r->private->state_digest, digest, HASH_LEN);
    r->change_count++;
    remote_voters_count(r);
    return 0;
}

static int rebuild(struct remote *r, struct remote_candidates *candidates, struct remote_state_rules rules, bool writes,
                   struct err *err)
{
    const struct remote_state current = remote_cache_state(r);
    rules.previous = r->shelf;
    rules.network = r->network;
    rules.root_hash = r->private->root_hash;
    rules.cache = r->config != NULL ? r->config->documents : NULL;

    if (r->shelf != NULL)
        remote_state_each(&current, add_held, &(struct holding){r, candidates});
    if (rules.cache != NULL)
        each_file(r, rules.cache, add_file, candidates);
    rules.majority = count_holders(r, candidates) ? r->majority : 0;

    CLEANUP(remote_state_done) struct remote_state state = {.shelf = NULL};
    TRY(remote_state_build(candidates, &rules, &state, err));
    if (r->private->selection.is_selective)
        shelf_set_partial(state.shelf, DOCUMENT_POLICY);
    if (writes)
        TRY(write_or_note_error(r, &state, err));
    return adopt(r, &state, err);
}

static int rebuild_locked(struct remote *r, struct remote_candidates *candidates, struct remote_state_rules rules,
                          bool writes, struct err *err)
{
    CLEANUP(descriptor_close) int lock = -1;
    TRY(file_make_folder(r->config->documents, 0700, err));
    TRY(path_lock(r->config->documents, writes ? LOCK_EX : LOCK_SH, &lock, err));
    return rebuild(r, candidates, rules, writes, err);
}

int remote_cache_update(struct remote *r, struct remote_candidates *candidates, struct remote_state_rules rules,
                        struct err *err)
{
    if (r->config == NULL)
        return rebuild(r, candidates, rules, false, err);
    return rebuild_locked(r, candidates, rules, true, err);
}

int remote_cache_retry(struct remote *r, struct err *err)
{
    CLEANUP(remote_candidates_done) struct remote_candidates none = {.count = 0};
    if (r->cache_error.code != 0)
        TRY(remote_cache_update(r, &none, (struct remote_state_rules){.arg = NULL}, err));

    if (r->cache_error.code == 0)
        return 0;
    return err_set(err, r->cache_error.code, "it works without its cache, because %s", r->cache_error.text);
}

/* Adds the roots and rosters that a node has sent in its answer, if it has answered. */
static void add_introduced(const struct message *answer, struct remote_candidates *candidates)
{
    if (answer == NULL)
        return;

    for (size_t k = 0; k < answer->documents.notes.count && k <= SHELF_ROOTS_UNPAGED; k++) {
        const struct bytes note = answer->documents.notes.at[k].text;
        struct document_claim claim;
        if (document_peek(note, &claim, NULL) == 0 && (claim.type == DOCUMENT_ROOT || claim.type == DOCUMENT_ROSTER))
            (void)remote_candidates_add(candidates, note, true);
    }
}

int remote_cache_take_introductions(struct remote *r, struct err *err)
{
    CLEANUP(remote_candidates_done) struct remote_candidates candidates = {.count = 0};
    for (size_t i = 0; i < r->count; i++) {
        add_introduced(r->nodes[i]->answer, &candidates);
        remote_roots_add_missing(r, r->nodes[i], &candidates);
    }

    return remote_cache_update(r, &candidates, (struct remote_state_rules){.arg = NULL}, err);
}

int remote_cache_load(struct remote *r, struct err *err)
{
    CLEANUP(buf_done) struct buf root;
    TRY(file_read(r->config->root, NOTE_MAX, &root, err));

    CLEANUP(remote_candidates_done) struct remote_candidates candidates = {.count = 0};
    (void)remote_candidates_add(&candidates, buf_view(&root), false);
    return rebuild_locked(r, &candidates, (struct remote_state_rules){.arg = NULL}, false, err);
}
