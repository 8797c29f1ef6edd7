/* remote_envelopes: merges the nodes' lists of envelopes, applies the owners' records, and caches the result. */
#include "orchestrator/admin/remote/remote_envelopes.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/documents/owner_record.h"
#include "common/documents/repair.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/remote_chunks.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_pages.h"
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_SUFFIX ".note"

/* ---- reading */

struct listing {
    const struct msg_secrets_get *request;
    struct remote_chunks *chunks; /* NULL for the list of one secret */
    size_t *counts;               /* for each node */
    struct buf entries;           /* an array of struct remote_envelope, with the node's index in holder_count */
};

static bool is_as_requested(const struct msg_secrets_get *request, const struct msg_secret_version *v)
{
    return v->owner.len == ED25519_PUBLIC_LEN && v->id.len == ENVELOPE_ID_LEN && v->hash.len == HASH_LEN &&
           (request->owner.len == 0 || bytes_equal(request->owner, v->owner)) &&
           (request->id.len == 0 || bytes_equal(request->id, v->id));
}

static int take_entry(struct listing *l, size_t node, const struct msg_secret_version *v, bool is_record,
                      struct err *err)
{
    struct remote_envelope e = {.generation = v->generation,
                                .origin = v->origin != 0 ? v->origin : v->generation,
                                .delete_ms = v->delete_ms,
                                .holder_count = node,
                                .is_set_aside = l->request->set_aside != 0,
                                .is_sample = l->request->layouts != 0,
                                .is_record = is_record};

    l->counts[node]++;
    if (l->counts[node] > REMOTE_ENVELOPES_PER_NODE_MAX)
        return err_set(err, ERR_FULL, "it lists too many secrets");
    if (!is_as_requested(l->request, v))
        return err_set(err, ERR_FORMAT, "its list does not match the request");

    memcpy(e.owner, v->owner.p, sizeof(e.owner));
    memcpy(e.id, v->id.p, sizeof(e.id));
    memcpy(e.hash, v->hash.p, sizeof(e.hash));
    if (v->repairs.len == HASH_LEN)
        memcpy(e.repairs, v->repairs.p, sizeof(e.repairs));
    buf_put(&l->entries, BYTES_OF_VALUE(e));
    return 0;
}

static int take_entries(void *listing, size_t node, const struct message *page, struct err *err)
{
    for (size_t i = 0; i < page->secrets.versions.count; i++)
        TRY(take_entry(listing, node, &page->secrets.versions.at[i], false, err));
    for (size_t i = 0; i < page->secrets.records.count; i++)
        TRY(take_entry(listing, node, &page->secrets.records.at[i], true, err));
    return 0;
}

static int take_page(void *listing, size_t node, const struct message *page, struct err *err)
{
    struct listing *l = listing;
    TRY(take_entries(l, node, page, err));
    return l->chunks != NULL ? remote_chunks_each(l->chunks, node, page, take_entries, l, err) : 0;
}

static void prepare_question(void *listing, size_t node, struct message *question)
{
    struct listing *l = listing;
    if (l->chunks == NULL)
        return;
    question->secrets_get.in_chunks = 1;
    question->secrets_get.known = remote_chunks_offer(l->chunks, node, question->secrets_get.after);
}

/* ---- merging */

static int compare_secrets(const struct remote_envelope *a, const struct remote_envelope *b)
{
    int order = memcmp(a->owner, b->owner, sizeof(a->owner));
    return order != 0 ? order : memcmp(a->id, b->id, sizeof(a->id));
}

/* A secret's records come before its envelopes. */
static int compare_versions(const struct remote_envelope *a, const struct remote_envelope *b)
{
    int order = compare_secrets(a, b);
    if (order != 0)
        return order;
    if (a->is_record != b->is_record)
        return a->is_record ? -1 : 1;
    if (a->origin != b->origin)
        return a->origin > b->origin ? -1 : 1;
    if (a->generation != b->generation)
        return a->generation > b->generation ? -1 : 1;
    return memcmp(a->hash, b->hash, HASH_LEN);
}

static int compare_entries(const void *x, const void *y)
{
    const struct remote_envelope *a = x, *b = y;
    int order = compare_versions(a, b);
    if (order == 0)
        order = memcmp(a->repairs, b->repairs, HASH_LEN);
    return order != 0 ? order : (a->holder_count > b->holder_count) - (a->holder_count < b->holder_count);
}

/* Merges the entries from *next on that have the same envelope and the same records. */
static struct remote_envelope merge_copies(const struct remote_envelope *all, size_t count, size_t *next)
{
    struct remote_envelope e = all[*next];
    size_t previous = SIZE_MAX;
    e.holder_count = 0;
    for (; *next < count; (*next)++) {
        const struct remote_envelope *copy = &all[*next];
        if (compare_versions(&e, copy) != 0 || !hash_equal(e.repairs, copy->repairs))
            break;

        /* A node counts once, however often it lists the envelope. */
        const size_t node = copy->holder_count;
        if (node != previous)
            e.holder_count++;
        previous = node;
        e.holders |= remote_batches_bit(node);

        if (copy->delete_ms != 0 && (e.delete_ms == 0 || copy->delete_ms < e.delete_ms))
            e.delete_ms = copy->delete_ms;
    }
    return e;
}

/* New records are published at a majority, so the copy that most nodes have is the newest. */
static size_t merge(struct remote_envelope *all, size_t count)
{
    size_t merged = 0;
    if (count > 0)
        qsort(all, count, sizeof(*all), compare_entries);

    for (size_t i = 0; i < count;) {
        const struct remote_envelope e = merge_copies(all, count, &i);
        if (merged == 0 || compare_versions(&all[merged - 1], &e) != 0)
            all[merged++] = e;
        else if (e.holder_count >= all[merged - 1].holder_count)
            all[merged - 1] = e;
    }
    return merged;
}

static int read_lists(struct remote *r, const struct msg_secrets_get *request, struct remote_envelopes *ret,
                      bool *ret_complete, struct err *err)
{
    struct listing l = {.request = request, .counts = alloc_zeroed(r->count, sizeof(*l.counts))};
    const struct remote_pages pages = {.question = {.type = MESSAGE_SECRETS_GET, .secrets_get = *request},
                                       .what = "no majority of the nodes sent its list of secrets",
                                       .take = take_page,
                                       .prepare = prepare_question,
                                       .arg = &l};
    *ret = (struct remote_envelopes){.count = 0};

    buf_init(&l.entries, (size_t)8 * REMOTE_ENVELOPES_PER_NODE_MAX * sizeof(struct remote_envelope));
    const bool is_chunked = request->id.len == 0 && request->set_aside == 0 && request->layouts == 0;
    if (is_chunked)
        l.chunks = remote_chunks_new(r, request);
    int rc = remote_pages_read(r, &pages, ret_complete, err);
    if (rc == 0 && l.chunks != NULL)
        remote_chunks_save(l.chunks);
    remote_chunks_free(l.chunks);
    free(l.counts);

    ret->at = (struct remote_envelope *)(void *)l.entries.p;
    ret->count = merge(ret->at, l.entries.len / sizeof(*ret->at));
    return buf_ok(&l.entries) ? rc : err_set(err, ERR_NOMEM, "the nodes' lists of secrets do not fit into memory");
}

/* ---- records */

/* A node lists only what its own record leaves current. So a record can change the list only if a node that has it
 * leaves out a version that another node lists. */
static bool is_disputed(const struct remote_envelopes *list, size_t record)
{
    const struct remote_envelope *claim = &list->at[record];
    for (size_t i = record + 1; i < list->count && compare_secrets(claim, &list->at[i]) == 0; i++)
        if (!list->at[i].is_record && (claim->holders & ~list->at[i].holders) != 0)
            return true;
    return false;
}

static int compare_record(const void *secret, const void *record)
{
    const struct owner_record *a = secret, *b = &(*(struct document *const *)record)->record;
    int order = memcmp(a->owner, b->owner, sizeof(a->owner));
    return order != 0 ? order : memcmp(a->id, b->id, sizeof(a->id));
}

static int compare_records(const void *x, const void *y)
{
    return compare_record(&(*(struct document *const *)x)->record, y);
}

static int add_record(void *arg, struct document *record, struct err *)
{
    struct remote_envelopes *list = arg;
    list->records[list->record_count++] = document_ref(record);
    return 0;
}

static void keep_newest_records(struct remote_envelopes *list)
{
    size_t kept = 0;
    qsort(list->records, list->record_count, sizeof(struct document *), compare_records);
    for (size_t i = 0; i < list->record_count; i++) {
        struct document *d = list->records[i];
        if (kept == 0 || compare_record(&d->record, &list->records[kept - 1]) != 0) {
            list->records[kept++] = d;
        } else if (owner_record_replaces(d, list->records[kept - 1])) {
            document_unref(list->records[kept - 1]);
            list->records[kept - 1] = d;
        } else {
            document_unref(d);
        }
    }
    list->record_count = kept;
}

static int fetch_records(struct remote *r, struct remote_envelopes *list, bool wants_all, struct err *err)
{
    size_t count = 0;
    for (size_t i = 0; i < list->count; i++)
        count += list->at[i].is_record;
    if (count == 0)
        return 0;

    struct remote_envelope *wanted = alloc_zeroed(count, sizeof(*wanted));
    list->records = alloc_zeroed(count, sizeof(struct document *));

    count = 0;
    for (size_t i = 0; i < list->count; i++)
        if (list->at[i].is_record && (wants_all || is_disputed(list, i)))
            wanted[count++] = list->at[i];
    int rc = remote_batches_fetch(r, wanted, count, add_record, list, err);
    free(wanted);
    keep_newest_records(list);
    return rc;
}

struct document *remote_envelopes_record(const struct remote_envelopes *list, const uint8_t owner[ED25519_PUBLIC_LEN],
                                         const uint8_t id[ENVELOPE_ID_LEN])
{
    struct owner_record secret;
    if (list->record_count == 0)
        return NULL;

    memcpy(secret.owner, owner, sizeof(secret.owner));
    memcpy(secret.id, id, sizeof(secret.id));
    struct document **found =
        bsearch(&secret, list->records, list->record_count, sizeof(struct document *), compare_record);
    return found != NULL ? *found : NULL;
}

int remote_envelopes_state(const struct remote *r, const struct remote_envelopes *list,
                           const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                           struct secret_state *ret, struct err *err)
{
    TRY(secret_state_read(NULL, remote_envelopes_record(list, owner, id), owner, id, ret, err));
    for (size_t i = 0; i < r->status_count; i++) {
        uint64_t least = 0;
        TRY(revoked_least_generation(r->statuses[i], owner, id, &least, err));
        ret->blocked_below = max_u64(least, ret->blocked_below);
    }
    return 0;
}

/* ---- the list */

/* A missing part of the status only leaves a withdrawal unknown here. The nodes have all parts. */
static void apply_records(const struct remote *r, const struct msg_secrets_get *request, struct remote_envelopes *list)
{
    size_t kept = 0;
    for (size_t i = 0; i < list->count; i++) {
        struct remote_envelope *e = &list->at[i];
        const struct secret_version v = {e->generation, e->origin};
        struct secret_state state;
        (void)!remote_envelopes_state(r, list, e->owner, e->id, &state, NULL);
        if (e->is_record && e->generation == state.number && e->holder_count > list->record_holder_count)
            list->record_holder_count = e->holder_count;

        e->access = secret_state_access(&state, v);
        bool may_be_current = secret_state_prefers(&state, v, (struct secret_version){0});
        bool is_wanted = e->access == SECRET_READABLE && (request->id.len > 0 || may_be_current);
        if (!e->is_record && (is_wanted || request->all_versions != 0))
            list->at[kept++] = *e;
    }
    list->count = kept;
}

static struct msg_secrets_get request_for(const uint8_t *owner, const uint8_t *id, bool wants_all)
{
    return (struct msg_secrets_get){.owner = BYTES(owner, owner != NULL ? ED25519_PUBLIC_LEN : 0),
                                    .id = BYTES(id, id != NULL ? ENVELOPE_ID_LEN : 0),
                                    .all_versions = wants_all};
}

static int list_secrets(struct remote *r, struct msg_secrets_get request, struct remote_envelopes *ret,
                        bool *ret_complete, struct err *err)
{
    const bool wants_all_records = request.all_versions != 0 || request.id.len > 0;
    int rc = read_lists(r, &request, ret, ret_complete, err);
    int fetch_rc = fetch_records(r, ret, wants_all_records, rc == 0 ? err : &(struct err){0});
    apply_records(r, &request, ret);
    return rc != 0 ? rc : fetch_rc;
}

int remote_envelopes_list_all(struct remote *r, const uint8_t *owner, const uint8_t *id, struct remote_envelopes *ret,
                              bool *ret_complete, struct err *err)
{
    return list_secrets(r, request_for(owner, id, true), ret, ret_complete, err);
}

static bool can_begin_name(const char *prefix)
{
    return secret_name_is_valid(prefix) || secret_name_is_prefix(prefix);
}

int remote_envelopes_list_prefix(struct remote *r, const uint8_t *owner, const char *prefix, bool wants_all,
                                 struct remote_envelopes *ret, struct err *err)
{
    struct msg_secrets_get request = request_for(owner, NULL, wants_all);
    request.prefix = bytes_str(prefix);
    *ret = (struct remote_envelopes){.count = 0};
    return can_begin_name(prefix) ? list_secrets(r, request, ret, NULL, err) : 0;
}

int remote_envelopes_list_claims(struct remote *r, const uint8_t *owner, const char *prefix,
                                 struct remote_envelopes *ret, struct err *err)
{
    struct msg_secrets_get request = request_for(owner, NULL, true);
    request.prefix = bytes_str(prefix);
    *ret = (struct remote_envelopes){.count = 0};
    if (!can_begin_name(prefix))
        return 0;

    bool *is_complete = alloc_zeroed(r->count + 1, sizeof(bool));
    const int rc = read_lists(r, &request, ret, is_complete, err);
    for (size_t i = 0; i < r->count; i++)
        ret->silent_count += r->nodes[i]->is_voter && !is_complete[i];
    free(is_complete);
    return rc;
}

int remote_envelopes_select(struct remote *r, struct remote_envelopes *list, remote_envelopes_filter is_selected,
                            const void *arg, struct err *err)
{
    size_t kept = 0;
    for (size_t first = 0, end = 0; first < list->count; first = end) {
        bool is_kept = false;
        for (; end < list->count && compare_secrets(&list->at[first], &list->at[end]) == 0; end++)
            is_kept = is_kept || is_selected(arg, &list->at[end]);

        for (size_t i = first; is_kept && i < end; i++)
            list->at[kept++] = list->at[i];
    }
    list->count = kept;

    TRY(fetch_records(r, list, true, err));
    apply_records(r, &(struct msg_secrets_get){.all_versions = 1}, list);
    return 0;
}

int remote_envelopes_list_set_aside(struct remote *r, const uint8_t *owner, const uint8_t *id,
                                    struct remote_envelopes *ret, struct err *err)
{
    struct msg_secrets_get request = request_for(owner, id, true);
    request.set_aside = 1;
    *ret = (struct remote_envelopes){.count = 0};
    if (shelf_root(r->shelf)->root.team_line_count == 0)
        return 0;
    return read_lists(r, &request, ret, NULL, err);
}

void remote_envelopes_done(struct remote_envelopes *list)
{
    for (size_t i = 0; i < list->record_count; i++)
        document_unref(list->records[i]);
    free(list->records);
    free(list->at);
    *list = (struct remote_envelopes){.count = 0};
}

/* ---- layouts */

static int check_agreement(const struct remote *r, const struct remote_envelopes *list, const bool *is_complete,
                           struct err *err)
{
    size_t count = 0;
    uint64_t nodes = 0;
    for (size_t i = 0; i < r->count; i++) {
        count += is_complete[i];
        nodes |= is_complete[i] ? remote_batches_bit(i) : 0;
    }

    for (size_t i = 0; i < list->count; i++)
        if (list->at[i].is_record || list->at[i].holder_count < count || (nodes & ~list->at[i].holders) != 0)
            return err_set(err, ERR_STALE, "the nodes list different layouts");
    return 0;
}

int remote_envelopes_list_layouts(struct remote *r, const char *policy, struct remote_envelopes *ret, struct err *err)
{
    bool *is_complete = alloc_zeroed(r->count + 1, sizeof(bool));

    const struct msg_secrets_get request = {.layouts = 1, .policy = bytes_str(policy)};
    int rc = read_lists(r, &request, ret, is_complete, err);
    if (rc == 0)
        rc = check_agreement(r, ret, is_complete, err);

    free(is_complete);
    return rc;
}

/* ---- the cache. Each file is named by its hash, combined with the digest of its repair records. */

static void name_of(const uint8_t hash[HASH_LEN], const uint8_t repairs[HASH_LEN], uint8_t ret[HASH_LEN])
{
    for (size_t i = 0; i < HASH_LEN; i++)
        ret[i] = hash[i] ^ repairs[i];
}

static struct path path_of(const char *directory, const uint8_t hash[HASH_LEN], const char *prefix)
{
    char name[2 * HASH_LEN + 32];
    (void)snprintf(name, sizeof(name), "%s%.64s" FILE_SUFFIX, prefix, hex_text(BYTES(hash, HASH_LEN)).text);
    return path_in(directory, name);
}

/* The file is not synced to disk, which would take minutes for many envelopes. is_cached notices a file that a crash
 * has left empty. */
static int save_envelope(void *directory, struct document *d, struct err *err)
{
    char prefix[24];
    uint8_t name[HASH_LEN];
    name_of(d->hash, d->envelope.repairs.digest, name);
    (void)snprintf(prefix, sizeof(prefix), ".%ld-", (long)getpid());
    const struct path temporary = path_of(directory, name, prefix), path = path_of(directory, name, "");

    FILE *file = fopen(temporary.text, "wbe");
    bool is_written = file != NULL && fwrite(d->note.p, 1, d->note.len, file) == d->note.len;
    is_written = file != NULL && fclose(file) == 0 && is_written;
    if (is_written && rename(temporary.text, path.text) == 0)
        return 0;

    int rc = file_fault(path.text, errno, "written", err);
    (void)unlink(temporary.text);
    return rc;
}

static bool is_cached(const char *directory, const struct remote_envelope *e)
{
    struct stat st;
    uint8_t name[HASH_LEN];
    name_of(e->hash, e->repairs, name);
    return stat(path_of(directory, name, "").text, &st) == 0 && st.st_size > 0;
}

static int compare_names(const void *x, const void *y)
{
    const struct remote_envelope *a = x, *b = y;
    uint8_t names[2][HASH_LEN];
    name_of(a->hash, a->repairs, names[0]);
    name_of(b->hash, b->repairs, names[1]);
    return memcmp(names[0], names[1], HASH_LEN);
}

/* The list is sorted by name. */
static void remove_unlisted(const char *directory, const struct remote_envelopes *list)
{
    const size_t digits = (size_t)2 * HASH_LEN;
    DIR *dir = opendir(directory);
    if (dir == NULL)
        return;

    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        struct remote_envelope key = {.generation = 0};
        if (strlen(e->d_name) <= digits || !str_equal(e->d_name + digits, FILE_SUFFIX))
            continue;
        if (hex_decode(BYTES(e->d_name, digits), key.hash, HASH_LEN) != 0)
            continue;

        if (list->count == 0 || bsearch(&key, list->at, list->count, sizeof(key), compare_names) == NULL)
            (void)unlinkat(dirfd(dir), e->d_name, 0);
    }
    (void)closedir(dir);
}

int remote_envelopes_sync(struct remote *r, struct err *err)
{
    struct path directory = path_in(r->config->documents, "envelopes");
    size_t missing = 0;
    TRY(file_make_folder(directory.text, 0700, err));

    CLEANUP(remote_envelopes_done) struct remote_envelopes list;
    TRY(remote_envelopes_list_prefix(r, NULL, "", false, &list, err));
    if (list.count > 0)
        qsort(list.at, list.count, sizeof(*list.at), compare_names);
    remove_unlisted(directory.text, &list);

    for (size_t i = 0; i < list.count; i++)
        if (!is_cached(directory.text, &list.at[i]))
            list.at[missing++] = list.at[i];
    return remote_batches_fetch(r, list.at, missing, save_envelope, directory.text, err);
}
