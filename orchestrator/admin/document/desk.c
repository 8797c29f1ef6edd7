/* desk: restores what folders have to a shelf. */
#include "orchestrator/admin/document/desk.h"
#include "common/base/yaml.h"
#include "common/documents/parts_files.h"
#include "orchestrator/documents/depot.h"
#include <stdio.h>
#include <sys/stat.h>

static int put_file(struct shelf *s, const struct folder_file *f, struct err *ret_left, struct err *err)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    struct err why = {0};
    struct bytes text;
    uint8_t hash[HASH_LEN];
    char hex[2 * HASH_LEN + 1];
    if (f->claim.type == DOCUMENT_INVENTORY || f->claim.type == DOCUMENT_STATUS)
        shelf_search_parts_near(s, f->path);
    int rc = shelf_restore(s, buf_view(&f->note), f->path, &outcome, &d, &why);
    if (rc == 0 || rc == ERR_STALE)
        return 0;
    if (rc != ERR_EQUIVOCATION || f->claim.type == DOCUMENT_ENVELOPE) {
        *ret_left = why;
        return 0;
    }
    TRY(note_text(buf_view(&f->note), &text, err));
    sha256(text, hash);
    hex_encode(BYTES_OF(hash), hex);
    return err_set(err, ERR_USAGE, "%s; this one has hash %s: take away the one that no node has", why.text, hex);
}

void desk_say_left_out(const struct err *why)
{
    (void)fprintf(stderr, "enfilade: left out: %s\n", why->text);
}

int desk_put(struct shelf *s, const struct folder *f, enum document_type type, struct err *ret_left, struct err *err)
{
    *ret_left = (struct err){0};
    for (size_t i = 0; i < f->count; i++) {
        enum document_type is = f->at[i]->claim.type;
        if (is != DOCUMENT_CHAIN && (type == DOCUMENT_NONE || is == type))
            TRY(put_file(s, f->at[i], ret_left, err));
    }
    return 0;
}

int desk_save_parts(struct parts *p, const char *path, struct err *err)
{
    struct bytes in = parts_dir_of(path);
    struct stat st;
    char folder[PATH_MAX];
    if (stat(path, &st) == 0 && !S_ISREG(st.st_mode)) /* a pipe, a terminal: nothing lies beside it */
        return p == NULL ? 0 : err_set(err, ERR_DOCUMENTS, "%s is no file beside which its parts could lie", path);
    (void)snprintf(folder, sizeof(folder), "%.*s", (int)in.len, (const char *)in.p);
    return parts_save(p, folder, now_ms(), err);
}

int desk_carry_parts(const struct shelf *s, struct bytes note, const char *from, const char *path, struct err *err)
{
    struct parts *p = NULL;
    struct err why = {0};
    TRY(parts_from_text(note, path, &p, err));
    if (s != NULL)
        shelf_share_parts(s, p);
    if (from != NULL)
        parts_search_near(p, from);
    int rc = desk_save_parts(p, path, &why);
    parts_unref(p);
    if (rc == ERR_DOCUMENTS)
        fprintf(stderr, "enfilade: warning: %s\n", why.text);
    return rc == 0 || rc == ERR_DOCUMENTS ? 0 : err_set(err, rc, "%s", why.text);
}

int desk_keep_step(const struct shelf *s, enum document_type type, const char *folder, struct err *err)
{
    const struct document *step = shelf_step(s, type);
    struct buf there;
    char path[PATH_MAX];
    if (step == NULL || step == shelf_find(s, type, BYTES_NONE))
        return 0;
    int n = snprintf(path, sizeof(path), "%s/%s-step.note", folder, document_type_name(type));
    if (n < 0 || n >= PATH_MAX)
        return err_set(err, ERR_TOO_LONG, "%s: path too long", folder);
    buf_init(&there, NOTE_MAX);
    bool same = file_read(path, NOTE_MAX, &there, NULL) == 0 && bytes_equal(buf_view(&there), step->note);
    buf_done(&there);
    if (!same)
        TRY(desk_carry_parts(s, step->note, NULL, path, err));
    return same ? 0 : file_write(path, step->note, 0644, err);
}
