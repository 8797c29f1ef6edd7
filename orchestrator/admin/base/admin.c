/* admin: helpers that the administration commands share. */
#include "orchestrator/admin/base/admin.h"
#include "common/base/cleanup.h"
#include "common/documents/draft.h"
#include "common/documents/user_text.h"
#include "orchestrator/admin/base/precheck.h"
#include <stdlib.h>
#include <string.h>

int cli_read_note(const char *path, struct buf *ret, struct err *err)
{
    TRY(file_read(path, NOTE_MAX, ret, err));
    return user_text_check(buf_view(ret), path, err);
}

static int read_typed(const char *path, bool will_sign, struct buf *ret_file, struct document **ret, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    buf_init(ret_file, NOTE_MAX);
    TRY(file_read(path, NOTE_MAX, &file, err));

    char said[USER_TEXT_NOTICE_MAX];
    TRY(precheck_read(buf_view(&file), path, ret_file, said, ret, err));

    const struct bytes policy = bytes_str("policy/v1");
    const bool may_have_lost_line =
        will_sign && (*ret)->type == DOCUMENT_POLICY && signed_lines_find((*ret)->text, policy) == 0;
    if (may_have_lost_line && draft_check_comments(buf_view(&file), policy, err) != 0)
        return err_wrap(err, ERR_CONFIG, "%s", path);

    if (said[0] != '\0')
        fprintf(stderr, "enfilade: %s: %s\n", path, said);
    return 0;
}

int cli_read_typed(const char *path, struct buf *ret_file, struct document **ret, struct err *err)
{
    return read_typed(path, false, ret_file, ret, err);
}

int cli_read_to_sign(const char *path, struct buf *ret_file, struct document **ret, struct err *err)
{
    return read_typed(path, true, ret_file, ret, err);
}
