/* restored_copy: recognises such documents by the floor of their versions (restore_floor.h). */
#include "orchestrator/documents/restored_copy.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/documents/folder.h"
#include "common/documents/restore_floor.h"
#include "common/documents/shelf_roots.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

bool restored_copy_find_earlier_root(const char *documents, const uint8_t pinned[HASH_LEN], uint8_t ret_hash[HASH_LEN])
{
    CLEANUP(folder_done) struct folder saved = {.count = 0};
    uint64_t floor = 0;
    bool is_found = false;
    (void)!folder_read(documents, &saved, NULL);

    for (size_t i = saved.count; !is_found && i-- > 0;) {
        const struct folder_file *f = saved.at[i];
        if (f->claim.type != DOCUMENT_ROOT || note_hash(buf_view(&f->note), ret_hash, NULL) != 0)
            continue;
        if (hash_equal(ret_hash, pinned))
            floor = restore_floor_of(f->claim.version);
        is_found = f->claim.version < floor;
    }
    return is_found;
}

/* A root from before the shelf's first one cannot be compared. */
static bool is_of_other_restore(const struct folder_file *f, const struct shelf *network)
{
    const uint64_t floor = restore_floor_of(f->claim.version);
    uint8_t hash[HASH_LEN];
    if (f->claim.type != DOCUMENT_ROOT || floor == 0 || floor < shelf_roots_at(network, 0)->version)
        return false;
    if (floor > shelf_root(network)->version)
        return true;

    const bool is_same_version = shelf_root_before(network, f->claim.version + 1)->version == f->claim.version;
    return is_same_version && note_hash(buf_view(&f->note), hash, NULL) == 0 &&
           shelf_find_hash(network, DOCUMENT_ROOT, hash) == NULL;
}

/* The roots go last, so that an interrupted run can be repeated. */
static int delete_from(const struct folder *saved, uint64_t floor, struct err *err)
{
    for (size_t i = saved->count; i-- > 0;) {
        const struct folder_file *f = saved->at[i];
        if (f->claim.version < floor && !f->claim.has_repairs)
            continue;
        if (unlink(f->path) != 0 && errno != ENOENT)
            return file_fault(f->path, errno, "deleted", err);
    }
    return 0;
}

int restored_copy_forget(const char *documents, const char *state, const struct shelf *network, bool *ret_had_any,
                         struct err *err)
{
    CLEANUP(folder_done) struct folder saved = {.count = 0};
    (void)!folder_read(documents, &saved, NULL);
    if (state != NULL)
        (void)!folder_read(state, &saved, NULL);

    size_t first = 0;
    while (first < saved.count && !is_of_other_restore(saved.at[first], network))
        first++;

    *ret_had_any = first < saved.count;
    if (!*ret_had_any)
        return 0;
    return delete_from(&saved, restore_floor_of(saved.at[first]->claim.version), err);
}
