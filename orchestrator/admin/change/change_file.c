/* change_file: accepts a file whose line ends or final blank lines were changed on the way. */
#include "orchestrator/admin/change/change_file.h"
#include "common/base/cleanup.h"
#include "common/base/normalize.h"
#include "orchestrator/admin/change/change_base.h"

static int parse(struct bytes text, const char *path, struct change **change, struct change_signatures *signatures,
                 struct buf *more_base, struct err *err)
{
    struct bytes records;
    change_signatures_done(signatures);
    change_free(*change);
    *change = NULL;

    TRY(change_parse(text, path, change, &records, err));
    buf_done(more_base);
    buf_init(more_base, CHANGE_FILE_MAX);
    buf_put(more_base, change_base_take(*change, &records));
    if (!buf_ok(more_base))
        return err_nomem(err);

    while (records.len > 1 && records.p[records.len - 2] == '\n' && records.p[records.len - 1] == '\n')
        records.len--;

    int rc = change_signatures_init(signatures, *change, err);
    if (rc == 0 && !bytes_is(records, "\n"))
        rc = change_signatures_add(signatures, records, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", path);
    return 0;
}

/* Mail programs and editors change line ends. The signatures still cover the exact text that is restored here. */
int change_file_parse(struct bytes text, const char *path, struct change **change, struct change_signatures *signatures,
                      struct buf *more_base, struct err *err)
{
    if (parse(text, path, change, signatures, more_base, NULL) == 0)
        return 0;

    CLEANUP(buf_done) struct buf plain = {0};
    const int rc = normalize_text(text, &plain, NULL, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", path);
    if (plain.len > 0 && plain.p[plain.len - 1] != '\n')
        buf_str(&plain, "\n");
    return parse(buf_view(&plain), path, change, signatures, more_base, err);
}
