/* versions_cache: names each file by owner and id, so that a new version replaces the previous one. */
#include "orchestrator/admin/versions/versions_cache.h"
#include "common/base/cleanup.h"
#include "common/base/heap.h"
#include "common/base/prefix.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/remote_files.h"
#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OWNER_DIGITS ((size_t)2 * ED25519_PUBLIC_LEN)
#define NAME_LEN (OWNER_DIGITS + (size_t)2 * ENVELOPE_ID_LEN)

struct file_name {
    char text[NAME_LEN + 1];
};

static struct file_name name_of(const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN])
{
    struct file_name name;
    hex_encode(BYTES(owner, ED25519_PUBLIC_LEN), name.text);
    hex_encode(BYTES(id, ENVELOPE_ID_LEN), name.text + OWNER_DIGITS);
    return name;
}

struct visitor {
    const struct remote *remote;
    remote_envelope_visit visit;
    void *arg;
};

static int save_and_visit(void *visitor, struct document *d, struct err *err)
{
    const struct visitor *v = visitor;
    remote_files_write(v->remote, name_of(d->envelope.owner, d->envelope.id).text, d->note);
    return v->visit(v->arg, d, err);
}

int versions_cache_fetch(struct remote *r, const struct remote_envelope *wanted, size_t count,
                         remote_envelope_visit visit, void *arg, struct err *err)
{
    struct remote_envelope *missing = alloc_zeroed(count + 1, sizeof(*missing));
    size_t missing_count = 0;
    int rc = 0;

    heap_expect_transfer(); /* otherwise the heap grows and shrinks once for each version */
    for (size_t i = 0; rc == 0 && i < count; i++) {
        CLEANUP(buf_done) struct buf file;
        const struct bytes note = remote_files_read(r, name_of(wanted[i].owner, wanted[i].id).text, NOTE_MAX, &file);
        CLEANUP_POINTER(document_unref) struct document *d = remote_batches_recognize(r, note, &wanted[i]);
        if (d != NULL)
            rc = visit(arg, d, err);
        else
            missing[missing_count++] = wanted[i];
    }

    if (rc == 0)
        rc = remote_batches_fetch(r, missing, missing_count, save_and_visit, &(struct visitor){r, visit, arg}, err);
    free(missing);
    return rc;
}

static int compare_name(const void *name, const void *entry)
{
    const struct remote_envelope *e = entry;
    return strcmp(name, name_of(e->owner, e->id).text);
}

void versions_cache_prune(const struct remote *r, const uint8_t *owner, const struct remote_envelope *listed,
                          size_t count)
{
    char start[OWNER_DIGITS + 1] = "";
    if (owner != NULL)
        hex_encode(BYTES(owner, ED25519_PUBLIC_LEN), start);

    DIR *dir = opendir(remote_files_directory(r).text);
    if (dir == NULL)
        return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        if (strlen(e->d_name) != NAME_LEN || !bytes_start_with(bytes_str(e->d_name), start))
            continue;
        if (count == 0 || bsearch(e->d_name, listed, count, sizeof(*listed), compare_name) == NULL)
            (void)unlinkat(dirfd(dir), e->d_name, 0);
    }
    (void)closedir(dir);
}
