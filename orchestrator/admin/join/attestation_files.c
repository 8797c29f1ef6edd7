/* attestation_files: puts all files into one bundle, so that their order and names do not matter. */
#include "orchestrator/admin/join/attestation_files.h"
#include "common/base/cleanup.h"

static int add_file(struct bundle *b, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    TRY(file_read(path, BUNDLE_FILE_MAX, &file, err));

    struct err why = {0};
    if (bundle_add_file(b, buf_view(&file), &why) != 0)
        return err_set(err, why.code == ERR_NOMEM ? ERR_NOMEM : ERR_CONFIG, "%s: %s", path, why.text);
    return 0;
}

int attestation_files_read(const struct cli_list *paths, struct key_statements *ret, struct buf *ret_text,
                           struct err *err)
{
    struct bundle b = {.count = 0};
    int rc = 0;
    buf_init(ret_text, ROSTER_ATTESTATION_MAX);

    for (size_t i = 0; rc == 0 && i < paths->count; i++)
        rc = add_file(&b, paths->at[i], err);
    if (rc == 0)
        rc = key_attestation_read(&b, ret, err);

    bundle_write(&b, ret_text);
    bundle_done(&b);

    if (rc == 0 && !buf_ok(ret_text))
        return err_set(err, ERR_TOO_LONG, "the statements and their certificates have more than %u bytes",
                       ROSTER_ATTESTATION_MAX);
    return rc;
}
