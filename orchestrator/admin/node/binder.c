/* binder: from folders to a shelf and back. */
#include "orchestrator/admin/node/binder.h"
#include "orchestrator/admin/document/desk.h"
#include "orchestrator/admin/node/path.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static bool hash_of(const struct folder_file *f, uint8_t ret[HASH_LEN])
{
    struct bytes text;
    if (note_text(buf_view(&f->note), &text, NULL) != 0)
        return false;
    sha256(text, ret);
    return true;
}

static int pin_root(struct binder *b, const char *folder, const uint8_t root_hash[HASH_LEN], struct err *err)
{
    for (size_t i = 0; i < b->files.count; i++) {
        const struct folder_file *f = b->files.at[i];
        enum shelf_outcome outcome;
        uint8_t hash[HASH_LEN];
        if (f->claim.type != DOCUMENT_ROOT || !hash_of(f, hash) || memcmp(hash, root_hash, HASH_LEN) != 0)
            continue;
        if (shelf_new(f->claim.network, root_hash, &b->shelf) != 0)
            return err_set(err, ERR_NOMEM, "out of memory");
        return shelf_restore(b->shelf, buf_view(&f->note), f->path, &outcome, &b->root, err);
    }
    return err_set(err, ERR_CONFIG,
                   "%s has no root document with the pinned hash: compare `enfilade document show "
                   "--hash root.note` with root_hash on another node",
                   folder);
}

int binder_read(struct binder *b, const char *folder, const uint8_t root_hash[HASH_LEN], struct err *err)
{
    TRY(folder_read(folder, &b->files, err));
    folder_sort(&b->files);
    if (b->shelf == NULL)
        TRY(pin_root(b, folder, root_hash, err));
    return desk_put(b->shelf, &b->files, DOCUMENT_NONE, &b->left, err);
}

static bool lies_in(const struct folder_file *f, const char *folder)
{
    size_t len = strlen(folder);
    return strncmp(f->path, folder, len) == 0 && strrchr(f->path, '/') == f->path + len;
}

bool binder_has(const struct binder *b, const struct document *d, const char *folder)
{
    for (size_t i = 0; i < b->files.count; i++)
        if (lies_in(b->files.at[i], folder) && bytes_equal(buf_view(&b->files.at[i]->note), d->note))
            return true;
    return false;
}

/* Roots, policies and envelopes may be needed beside their successors; the others have one file. */
static struct path place_of(const struct binder *b, const struct document *d, const char *folder)
{
    char name[3 * NAME_MAX_LEN], mark[9];
    const char *type = document_type_name(d->type), *dash = d->name[0] != '\0' ? "-" : "";
    bool is_single = d->type != DOCUMENT_ROOT && d->name[0] == '\0';
    (void)snprintf(name, sizeof(name), "%s%s%s.note", type, dash, d->name);
    hex_encode(BYTES(d->hash, 4), mark);
    if (!is_single && (path_exists(folder, name) || (d->type == DOCUMENT_ROOT && d != b->root)))
        (void)snprintf(name, sizeof(name), "%s%s%s-%" PRIu64 "-%s.note", type, dash, d->name, d->version, mark);
    return path_in(folder, name);
}

int binder_put(const struct binder *b, const struct document *d, const char *folder, struct err *err)
{
    if (d->type == DOCUMENT_STATUS || d->type == DOCUMENT_INVENTORY)
        TRY(desk_keep_step(b->shelf, d->type, folder, err));
    if (binder_has(b, d, folder))
        return 0;
    struct path place = place_of(b, d, folder);
    TRY(desk_carry_parts(b->shelf, d->note, NULL, place.text, err));
    return file_write(place.text, d->note, 0644, err);
}

struct saving {
    const struct binder *binder;
    const struct document *except;
    const char *folder;
    struct err *err;
    int rc;
};

static void save_one(void *arg, struct document *d)
{
    struct saving *s = arg;
    if (s->rc == 0 && d != s->except)
        s->rc = binder_put(s->binder, d, s->folder, s->err);
}

int binder_save(const struct binder *b, const struct document *except, const char *folder, struct err *err)
{
    struct saving s = {b, except, folder, err, 0};
    shelf_each(b->shelf, save_one, &s);
    return s.rc;
}

void binder_done(struct binder *b)
{
    shelf_free(b->shelf);
    folder_done(&b->files);
    *b = (struct binder){0};
}
