/* build_file: verifies the statement first, so that a damaged file is reported once and not by every node. */
#include "orchestrator/admin/commands/policy/builds/build_file.h"
#include "common/base/cleanup.h"
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include "common/evidence/build_statement.h"

/* Removes empty lines around the note, and restores its last newline. */
static struct bytes trim(struct buf *text)
{
    while (text->len > 0 && text->p[text->len - 1] == '\n')
        text->len--;
    buf_str(text, "\n");

    struct bytes note = buf_view(text);
    while (note.len > 1 && note.p[0] == '\n')
        note = BYTES(note.p + 1, note.len - 1);
    return note;
}

static int wrap(struct bytes note, struct buf *file, struct err *err)
{
    struct piece item = {.format = bytes_str(BUILD_ITEM_FORMAT)};
    struct build_statement s;
    TRY(build_statement_peek(note, &s, err));
    TRY(build_statement_verify(&s, err));

    piece_add(&item, BUILD_ITEM_PART, note);
    file->len = 0;
    return piece_pack(&item, file, err);
}

int build_file_wrap(const char *path, struct buf *file, struct err *err)
{
    CLEANUP(buf_done) struct buf normal = {0}, text = {0};
    if (file->len == 0 || file->len > 8 * BUILD_STATEMENT_MAX)
        return 0;

    buf_init(&text, 16 * BUILD_STATEMENT_MAX);
    if (normalize_text(buf_view(file), &normal, NULL, NULL) == 0)
        buf_put(&text, buf_view(&normal));
    struct bytes note = trim(&text);
    if (!bytes_start_with(note, "enfilade: build/"))
        return 0;

    const int rc = wrap(note, file, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", path);
    return 0;
}
