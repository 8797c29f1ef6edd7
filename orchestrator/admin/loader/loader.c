/* loader: reads directories and files of documents onto a shelf. */
#include "orchestrator/admin/loader/loader.h"
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/parts_files.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/shelf_sibling.h"
#include "orchestrator/admin/base/precheck.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_cache.h"
#include "orchestrator/client/remote/remote_policies.h"
#include "orchestrator/client/remote/remote_voters.h"
#include "orchestrator/documents/depot.h"
#include "orchestrator/documents/rosters.h"
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

void loader_print_skipped(const struct err *reason)
{
    (void)fprintf(stderr, "enfilade: skipped: %s\n", reason->text);
}

bool loader_has_type(struct bytes text, enum document_type type)
{
    char first[64];
    (void)snprintf(first, sizeof(first), "enfilade: %s/v1\n", document_type_name(type));
    return bytes_start_with(text, first);
}

/* A filter for folder.omits_file: true omits the file. */
static bool has_other_type(void *type, const char *, struct bytes text)
{
    return !loader_has_type(text, *(const enum document_type *)type);
}

static int read_type(const char *directory, enum document_type type, struct folder *files, struct err *err)
{
    files->omits_file = type != DOCUMENT_NONE ? has_other_type : NULL;
    files->arg = &type;
    int rc = folder_read(directory, files, err);
    files->omits_file = NULL;
    files->arg = NULL;
    return rc;
}

static int new_shelf(struct loader *l, const char *network, const uint8_t *root_hash, struct err *err)
{
    int rc = shelf_new(SHELF_COMMAND, network, root_hash, &l->shelf);
    if (rc != 0)
        return err_plain(err, rc);

    if (l->remote != NULL && l->config != NULL) /* until load_cache returns */
        shelf_sibling_set(l->shelf, l->remote->shelf);
    return 0;
}

/* ---- LOADER_CURRENT */

static int open_depot(struct loader *l, const struct loader_source *source, struct err *err)
{
    TRY(depot_open_offline(l->config, source->skips_bad_envelopes ? loader_print_skipped : NULL, &l->depot, err));
    l->shelf = depot_shelf(l->depot);
    return 0;
}

static int offer_file(struct loader *l, const struct folder_file *file, struct err *err)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    shelf_search_parts_near(l->shelf, file->path);
    TRY(shelf_offer(l->shelf, buf_view(&file->note), file->path, now_ms(), &outcome, &d, err));
    if (precheck_evidence(d, err) != 0)
        return err_wrap(err, ERR_CONFIG, "%s", file->path);
    return 0;
}

static int load_current(struct loader *l, const struct loader_source *source, struct err *err)
{
    if (l->config == NULL && source->path_count == 0)
        return err_set(err, ERR_USAGE, "no documents were given: use --config, or --documents with the root first");
    if (l->config != NULL)
        TRY(open_depot(l, source, err));

    for (size_t i = 0; i < source->path_count; i++) {
        TRY(folder_add(&l->files, source->paths[i], err));
        const struct folder_file *file = l->files.at[i];
        if (l->shelf == NULL) {
            if (file->claim.type != DOCUMENT_ROOT)
                return err_set(err, ERR_USAGE, "%s is not a root document: the root comes first", file->path);
            TRY(new_shelf(l, file->claim.network, NULL, err));
        }
        TRY(offer_file(l, file, err));
    }
    return 0;
}

/* ---- in place of a cache that could not be written */

static bool has_outdated_cache(const struct loader *l)
{
    return l->remote != NULL && l->remote->cache_error.code != 0;
}

struct copying {
    struct loader *loader;
    struct err *err;
    int rc;
};

static void add_held_note(void *arg, struct document *d)
{
    struct copying *c = arg;
    if (c->rc == 0)
        c->rc = folder_add_text(&c->loader->files, path_in(c->loader->directory, "in-memory").text, d->note, c->err);
}

static int read_directory(struct loader *l, struct err *err)
{
    if (!has_outdated_cache(l))
        return folder_read(l->directory, &l->files, err);

    struct copying c = {l, err, 0};
    remote_cache_each(l->remote, add_held_note, &c);
    return c.rc;
}

struct lending {
    const struct shelf *shelf;
    struct bytes note;
};

static void lend_parts(void *arg, struct document *d)
{
    const struct lending *to = arg;
    if (d->parts != NULL && bytes_equal(d->note, to->note))
        shelf_preload_parts(to->shelf, d->parts);
}

/* ---- LOADER_WITH_EXPIRED */

static int restore_file(struct loader *l, const struct folder_file *file, struct err *err)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    struct err reason = {0};
    uint8_t hash[HASH_LEN] = {0};

    const bool may_have_parts = file->claim.type == DOCUMENT_INVENTORY || file->claim.type == DOCUMENT_STATUS;
    if (may_have_parts)
        shelf_search_parts_near(l->shelf, file->path);
    if (may_have_parts && has_outdated_cache(l))
        remote_cache_each(l->remote, lend_parts, &(struct lending){l->shelf, buf_view(&file->note)});
    int rc = shelf_restore(l->shelf, buf_view(&file->note), file->path, &outcome, &d, &reason);
    if (rc == 0 || rc == ERR_STALE)
        return 0;

    /* Two envelopes with the same version are only skipped, so that one owner cannot stop the command. */
    if (rc != ERR_EQUIVOCATION || file->claim.type == DOCUMENT_ENVELOPE) {
        l->skipped = reason;
        return 0;
    }

    /* Two different documents have the same version. The hash lets the user tell them apart. */
    (void)!note_hash(buf_view(&file->note), hash, NULL);
    return err_set(err, ERR_USAGE, "%s; this one has hash %s: remove the one that no node has", reason.text,
                   hex_text(BYTES_OF(hash)).text);
}

/* Puts the files of one type (DOCUMENT_NONE: all but chains) on the shelf, oldest first, without checking expiry. */
static int restore_files(struct loader *l, struct folder *files, enum document_type type, struct err *err)
{
    l->skipped = (struct err){0};
    folder_sort(files);
    for (size_t i = 0; i < files->count; i++) {
        enum document_type own = files->at[i]->claim.type;
        if (own != DOCUMENT_CHAIN && (type == DOCUMENT_NONE || own == type))
            TRY(restore_file(l, files->at[i], err));
    }
    return 0;
}

static int restore_pinned_root(struct loader *l, const uint8_t root_hash[HASH_LEN], struct err *err)
{
    for (size_t i = 0; i < l->files.count; i++) {
        const struct folder_file *file = l->files.at[i];
        enum shelf_outcome outcome;
        uint8_t hash[HASH_LEN];
        if (file->claim.type != DOCUMENT_ROOT || note_hash(buf_view(&file->note), hash, NULL) != 0 ||
            !hash_equal(hash, root_hash))
            continue;
        TRY(new_shelf(l, file->claim.network, root_hash, err));
        return shelf_restore(l->shelf, buf_view(&file->note), file->path, &outcome, &l->pinned_root, err);
    }
    return err_set(err, ERR_CONFIG,
                   "%s has no root document with the pinned hash: compare `enfilade document show --hash root.note` "
                   "with root_hash on another node",
                   l->directory);
}

static int load_directory(struct loader *l, const struct loader_source *source, struct err *err)
{
    const struct path network_root = path_in(l->directory, "root.note");
    const char *root = source->network != NULL ? network_root.text : source->root;
    const uint8_t *root_hash = source->root_hash;
    if (l->config != NULL) {
        root = l->config->root;
        root_hash = l->config->root_hash;
    }

    if (root != NULL)
        TRY(folder_add(&l->files, root, err));
    if (source->network != NULL)
        TRY(new_shelf(l, l->files.at[0]->claim.network, NULL, err));

    const bool is_selective = l->remote != NULL && remote_policies_are_partial(l->remote->shelf);
    l->files.omits_name = is_selective ? remote_policies_omit_file : NULL;
    l->files.arg = l->remote;
    l->files.skips_envelope = source->skips_bad_envelopes ? loader_print_skipped : NULL;
    if (source->extra_directory != NULL)
        TRY(folder_read(source->extra_directory, &l->files, err));
    TRY(read_directory(l, err));

    if (source->requires_pinned_root)
        TRY(restore_pinned_root(l, root_hash, err));
    else if (l->config != NULL)
        TRY(new_shelf(l, l->config->network, root_hash, err));
    if (is_selective)
        shelf_set_partial(l->shelf, DOCUMENT_POLICY);
    TRY(restore_files(l, &l->files, DOCUMENT_NONE, err));

    if (shelf_root(l->shelf) != NULL)
        return 0;
    if (l->skipped.code != 0)
        loader_print_skipped(&l->skipped);
    return err_set(err, ERR_CONFIG, "%s has no usable root document", l->directory);
}

/* A filter for folder.omits_file. A directory may hold millions of envelopes, and only those with this id matter. */
static bool is_unrelated_envelope(void *id, const char *, struct bytes text)
{
    return loader_has_type(text, DOCUMENT_ENVELOPE) && !bytes_contain(text, id);
}

/* The root and policies for a directory named `envelopes` are stored in its parent. */
static bool is_envelopes_directory(const char *directory)
{
    char real[PATH_MAX];
    return realpath(directory, real) != NULL && str_equal(strrchr(real, '/'), "/envelopes");
}

static int load_beside(struct loader *l, const struct loader_source *source, struct err *err)
{
    TRY(folder_add(&l->files, source->beside, err));
    l->named = l->files.at[0];

    bool is_envelope = l->named->claim.type == DOCUMENT_ENVELOPE;
    l->files.omits_file = is_envelope ? is_unrelated_envelope : NULL;
    l->files.arg = l->files.at[0]->claim.name;
    TRY(folder_read(l->directory, &l->files, err));
    if (is_envelope && is_envelopes_directory(l->directory))
        TRY(folder_read(path_in(l->directory, "..").text, &l->files, err));

    if (l->config != NULL)
        TRY(open_depot(l, source, err));
    else
        TRY(new_shelf(l, l->named->claim.network, NULL, err));
    TRY(restore_files(l, &l->files, DOCUMENT_NONE, err));

    if (shelf_root(l->shelf) != NULL)
        return 0;
    return err_set(err, ERR_USAGE, "there is no root document in the directory of %s: name a client.yaml with --config",
                   source->beside);
}

/* ---- LOADER_STRICT */

static int offer_network_root(struct loader *l, struct err *err)
{
    struct folder_file root = {0};
    TRY(file_join(l->directory, "root.note", root.path, sizeof(root.path), err));
    int rc = file_read(root.path, NOTE_MAX, &root.note, err);
    if (rc == 0)
        rc = document_peek(buf_view(&root.note), &root.claim, err);
    if (rc == 0)
        rc = new_shelf(l, root.claim.network, NULL, err);
    if (rc == 0)
        rc = offer_file(l, &root, err);
    buf_done(&root.note);
    return rc;
}

static int load_strict(struct loader *l, struct err *err)
{
    int rc = offer_network_root(l, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s is not a network made by `enfilade network init`", l->network);
    rc = depot_load(l->shelf, l->directory, err);
    if (rc != 0)
        return err_wrap(err, rc, "repair or replace this file");
    return 0;
}

/* ---- LOADER_UNVERIFIED */

static bool is_envelope(struct bytes text)
{
    return loader_has_type(text, DOCUMENT_ENVELOPE);
}

static int load_unverified(struct loader *l, const struct loader_source *source, struct err *err)
{
    /* A status beside the file is optional, so the caller gets those that could be read. */
    if (source->beside != NULL)
        (void)!read_type(l->directory, DOCUMENT_STATUS, &l->files, NULL);
    l->files.omits_text = source->keeps_envelopes ? NULL : is_envelope;

    for (size_t i = 0; i < source->path_count; i++) {
        const char *path = source->paths[i];
        if (path_is_directory(path))
            TRY(folder_read(path, &l->files, err));
        else
            TRY(folder_add(&l->files, path, err));
    }
    return 0;
}

/* ---- opening and closing */

static int find_directory(struct loader *l, const struct loader_source *source, struct err *err)
{
    const char *directory = l->config != NULL ? l->config->documents : source->directory;
    if (source->network != NULL)
        return file_join(source->network, "config", l->directory, sizeof(l->directory), err);
    if (source->beside != NULL) {
        struct bytes parent = parts_dir_of(source->beside);
        WORDS_COPY_BYTES(l->directory, parent);
    } else if (directory != NULL) {
        WORDS_COPY(l->directory, directory);
    } else if (source->mode == LOADER_WITH_EXPIRED) {
        return err_set(err, ERR_CONFIG, "%s: `documents` is missing", source->config);
    }
    return 0;
}

static int load_documents(struct loader *l, const struct loader_source *source, struct err *err)
{
    switch (source->mode) {
    case LOADER_CURRENT:
        return load_current(l, source, err);
    case LOADER_WITH_EXPIRED:
        if (source->beside != NULL)
            return load_beside(l, source, err);
        return load_directory(l, source, err);
    case LOADER_STRICT:
        return load_strict(l, err);
    case LOADER_UNVERIFIED:
        return load_unverified(l, source, err);
    }
    abort();
}

/* Another command may be updating the cache. It is not kept locked, because reservations order the signers. */
static int load_cache(struct loader *l, const struct loader_source *source, struct err *err)
{
    CLEANUP(descriptor_close) int lock = -1;
    TRY(path_lock(l->config->documents, LOCK_SH, &lock, err));
    int rc = load_documents(l, source, err);

    if (l->shelf != NULL)
        shelf_sibling_set(l->shelf, NULL);
    return rc;
}

static int sync_remote(struct loader *l, struct err *err)
{
    const struct loader_source *source = &l->source;
    const struct remote_source remote = {.config = source->config,
                                         .key = source->key,
                                         .is_selective = source->is_selective,
                                         .signs_status = source->signs_status,
                                         .key_name = source->key_name};
    struct err why = {0};
    if (l->remote == NULL) {
        int rc = remote_login_open(&remote, &l->remote, &why);
        if (rc != 0)
            return err_set(err, rc, "%s", why.text);

        const bool may_sign_documents = source->mode == LOADER_WITH_EXPIRED || source->suggests_offline;
        remote_voters_include_revoked(l->remote, may_sign_documents);
    }

    int rc = remote_sync(l->remote, &why);
    if (rc == 0)
        return 0;

    const bool may_know_too_few = shelf_root(l->remote->shelf)->root.is_founding;
    const bool lacks_nodes = (rc == ERR_UNAVAILABLE || rc == ERR_STALE) && !may_know_too_few;
    if (!source->accepts_minority)
        return err_set(err, rc, "%.600s%s%s", why.text, lacks_nodes ? ". Try again when more nodes are up to date" : "",
                       lacks_nodes && source->suggests_offline ? ", or work without them with --offline" : "");

    l->sync_error = why;
    (void)fprintf(stderr, "enfilade: warning: the documents may be out of date: %s\n", why.text);
    return 0;
}

static int load_from_source(struct loader *l, bool syncs, struct err *err)
{
    const struct loader_source *source = &l->source;
    const char *config = source->remote != NULL ? source->remote->config_path : source->config;
    if (config != NULL)
        TRY(config_load(config, &l->config, err));

    bool is_online = l->config != NULL && l->config->is_connected && !source->is_offline;
    if (syncs && is_online) {
        TRY(sync_remote(l, err));
        config_free(l->config); /* the sync may have pinned another root */
        l->config = NULL;
        TRY(config_load(config, &l->config, err));
    }

    TRY(find_directory(l, source, err));
    l->is_test_network = source->mode == LOADER_STRICT;
    if (l->remote != NULL && l->config != NULL)
        return load_cache(l, source, err);

    if (source->locks)
        TRY(path_lock(l->network != NULL ? l->network : l->directory, LOCK_EX, &l->lock, err));
    l->is_locked = source->locks;
    return load_documents(l, source, err);
}

static int load(struct loader *l, bool syncs, struct err *err)
{
    TRY(load_from_source(l, syncs, err));
    if (l->shelf != NULL)
        hardware_key_follow(shelf_root(l->shelf));
    return 0;
}

int loader_open(const struct loader_source *source, struct loader *ret, struct err *err)
{
    *ret = (struct loader){.remote = source->remote,
                           .source = *source,
                           .network = source->network,
                           .extra_directory = source->extra_directory};
    int rc = load(ret, source->remote == NULL, err);
    if (rc != 0)
        loader_close(ret);
    return rc;
}

bool loader_is_connected(const char *config, const char *network)
{
    CLEANUP_POINTER(config_free) struct client_config *c = NULL;
    struct err why = {0};
    if (!path_is_file(config) || config_load(config, &c, &why) != 0)
        return false;

    return c->is_connected && (network == NULL || str_equal(c->network, network));
}

int loader_open_empty(const char *network, const char *name, struct loader *ret, struct err *err)
{
    *ret = (struct loader){.network = network, .is_test_network = true};
    TRY(find_directory(ret, &(struct loader_source){.network = network}, err));
    return new_shelf(ret, name, NULL, err);
}

void loader_unlock(struct loader *l)
{
    if (l->is_locked)
        (void)close(l->lock);
    l->is_locked = false;
}

static void unload(struct loader *l)
{
    if (l->depot == NULL)
        shelf_free(l->shelf);
    depot_close(l->depot);
    config_free(l->config);
    folder_done(&l->files);
    loader_unlock(l);

    *l = (struct loader){.remote = l->remote,
                         .source = l->source,
                         .key = l->key,
                         .network = l->network,
                         .extra_directory = l->extra_directory};
}

int loader_refresh(struct loader *l, bool syncs, struct err *err)
{
    unload(l);
    return load(l, syncs, err);
}

int loader_key(struct loader *l, const struct user_key **ret, struct err *err)
{
    const char *name = l->source.key == NULL && l->config != NULL ? l->config->key : l->source.key;
    if (l->remote != NULL && l->remote->key != NULL) {
        *ret = l->remote->key;
        return 0;
    }

    if (name == NULL)
        return err_set(err, ERR_USAGE, "give your key with --key, or as `key` in client.yaml");
    if (l->key.signer.holder == NULL)
        TRY(user_key_open_shared(name, &l->key, err));
    *ret = &l->key;
    return 0;
}

void loader_close(struct loader *l)
{
    unload(l);
    user_key_close(&l->key);
    if (l->source.remote == NULL)
        remote_close(l->remote);
    *l = (struct loader){0};
}

/* ---- statuses */

int loader_each_directory(const char *network, loader_visit_directory visit, void *arg, struct err *err)
{
    static const char *const fixed[] = {"config", "client/documents"};
    for (size_t i = 0; i < COUNT_OF(fixed); i++)
        if (path_exists(network, fixed[i]))
            TRY(visit(arg, path_in(network, fixed[i]).text, err));

    const struct path nodes = path_in(network, "nodes");
    CLEANUP_POINTER(closedir) DIR *dir = opendir(nodes.text);
    if (dir == NULL)
        return 0;

    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        const struct path node = path_in(nodes.text, e->d_name);
        if (name_ok(bytes_str(e->d_name)) && path_exists(node.text, "documents"))
            TRY(visit(arg, path_in(node.text, "documents").text, err));
    }
    return 0;
}

struct status_search {
    struct folder files;
    uint64_t known_version;
};

/* A test network's main directory may be older than what its nodes were given. Unreadable copies are ignored. */
static int add_newer_status(void *arg, const char *directory, struct err *)
{
    struct status_search *s = arg;
    if (folder_add(&s->files, path_in(directory, "status.note").text, NULL) != 0)
        return 0;

    struct document_claim *added = &s->files.at[s->files.count - 1]->claim;
    if (added->version <= s->known_version)
        added->type = DOCUMENT_NONE; /* so restore_files does not take it as a status */
    return 0;
}

/* The output file may hold anything. It counts as damaged only if it begins like a status. */
static void add_output_file(struct folder *files, const char *out, struct err *ret_damaged)
{
    struct err reason = {0};
    if (!path_is_file(out))
        return;
    if (folder_add(files, out, &reason) == 0)
        return;

    struct bytes text = files->count > 0 ? buf_view(&files->at[files->count - 1]->note) : BYTES_NONE;
    if (bytes_start_with(text, "enfilade: status/"))
        *ret_damaged = reason;
}

int loader_add_statuses(struct loader *l, const char *out, struct err *err)
{
    const struct document *known = shelf_status(l->shelf);
    struct status_search s = {.known_version = known != NULL ? known->version : 0};
    struct err damaged = {0};

    int rc;
    if (l->network != NULL)
        rc = loader_each_directory(l->network, add_newer_status, &s, err);
    else
        rc = loader_list(l, DOCUMENT_STATUS, &s.files, err);
    if (rc == 0 && out != NULL)
        add_output_file(&s.files, out, &damaged);
    if (rc == 0)
        rc = restore_files(l, &s.files, DOCUMENT_STATUS, err);

    if (damaged.code != 0)
        l->skipped = damaged;
    folder_done(&s.files);
    return rc;
}

/* ---- older versions */

int loader_list(const struct loader *l, enum document_type type, struct folder *ret, struct err *err)
{
    if (type == DOCUMENT_ROSTER && l->config != NULL && l->config->state != NULL) {
        /* The directory may not exist, and a workload may delete its oldest roster at any time. */
        int rc = folder_read(path_in(l->config->state, ROSTERS_DIRECTORY).text, ret, err);
        if (rc != 0 && rc != ERR_NOT_FOUND)
            return rc;
        *err = (struct err){0};
    }

    if (l->directory[0] == '\0')
        return 0;
    return read_type(l->directory, type, ret, err);
}

int loader_verify(const struct loader *l, struct bytes note, const char *source, struct document **ret, struct err *err)
{
    struct err reason = {.code = ERR_DOCUMENTS, .text = "the root document is missing"};
    for (size_t i = 0; i < shelf_roots_count(l->shelf); i++) {
        const struct document_trust trust = {.root = shelf_roots_at(l->shelf, i)};
        reason.code = document_open(note, trust, source, ret, &reason);
        if (reason.code == 0)
            return 0;
    }
    return err_set(err, reason.code, "%s", reason.text);
}

int loader_parse(const struct folder_file *file, struct document **ret, struct err *err)
{
    struct bytes text;
    if (note_text(buf_view(&file->note), &text, NULL) != 0)
        text = buf_view(&file->note);

    TRY(document_parse(text, file->path, ret, err));
    parts_search_near((*ret)->parts, file->path);
    return 0;
}

const char *loader_path_of(const struct loader *l, const struct document *d, const char *directory)
{
    for (size_t i = 0; i < l->files.count; i++) {
        const struct folder_file *file = l->files.at[i];
        bool is_in_directory = directory == NULL || bytes_is(parts_dir_of(file->path), directory);
        if (is_in_directory && bytes_equal(buf_view(&file->note), d->note))
            return file->path;
    }
    return NULL;
}
