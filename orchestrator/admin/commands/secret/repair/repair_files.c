/* repair_files: matches the files with the nodes' list by hash, and fetches only the envelopes that differ. */
#include "orchestrator/admin/commands/secret/repair/repair_files.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/versions/versions.h"
#include <stdlib.h>
#include <string.h>

struct envelope_file {
    uint8_t hash[HASH_LEN], repairs[HASH_LEN];
    const char *path;
};

struct files {
    struct buf list; /* an array of struct envelope_file, which is sorted by hash before any search */
    struct arena paths;
};

static int add_file(void *arg, const struct indexed_envelope *e, struct err *err)
{
    struct files *f = arg;
    struct envelope_file file = {.path = alloc_text(&f->paths, e->path)};
    memcpy(file.hash, e->document->hash, HASH_LEN);
    memcpy(file.repairs, e->document->envelope.repairs.digest, HASH_LEN);
    buf_put(&f->list, BYTES_OF_VALUE(file));
    if (!buf_ok(&f->list))
        return err_nomem(err);
    return 0;
}

static const struct envelope_file *find_file(const struct files *f, const uint8_t hash[HASH_LEN])
{
    return bsearch(hash, f->list.p, f->list.len / sizeof(struct envelope_file), sizeof(struct envelope_file),
                   hash_compare);
}

static int write_file(void *files, const struct stored_version *v, struct err *err)
{
    if (v->envelope->envelope.repairs.count == 0)
        return 0;
    return file_write(find_file(files, v->envelope->hash)->path, v->envelope->note, 0644, err);
}

static void keep_changed(void *files, struct remote_envelopes *list)
{
    size_t count = 0;
    for (size_t i = 0; i < list->count; i++) {
        const struct envelope_file *file = find_file(files, list->at[i].hash);
        if (file != NULL && !hash_equal(file->repairs, list->at[i].repairs))
            list->at[count++] = list->at[i];
    }
    list->count = count;
}

static int update(struct remote *r, struct files *f, struct err *err)
{
    qsort(f->list.p, f->list.len / sizeof(struct envelope_file), sizeof(struct envelope_file), hash_compare);
    const struct versions_query q = {r, .scope = VERSIONS_CURRENT, .shorten = keep_changed, .arg = f};
    return versions_each(&q, write_file, err);
}

int repair_files_update(struct remote *r, const char *directory, struct err *err)
{
    struct envelope_index index = {.policy = NULL};
    struct files f = {.paths.first = NULL};
    buf_init(&f.list, (size_t)ENVELOPE_INDEX_MAX * sizeof(struct envelope_file));

    int rc = envelope_index_add_path(&index, directory, err);
    if (rc == 0)
        rc = envelope_index_each(&index, NULL, NULL, add_file, &f, err);
    envelope_index_done(&index);

    if (rc == 0 && f.list.len > 0)
        rc = update(r, &f, err);

    buf_done(&f.list);
    arena_done(&f.paths);
    return rc;
}
