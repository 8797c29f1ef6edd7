/* admin: helpers that the administration commands share. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_ADMIN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_ADMIN_H

#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/own_program.h"

/* Reads a signed note that the user named. ERR_CONFIG: it is another kind of file. */
MUST_CHECK int cli_read_note(const char *path, struct buf *ret, struct err *err);
/* Reads a draft or a signed note. Anything that an editor added is dropped and reported on stderr.
 * common/documents/user_text.h lists the errors. The caller calls buf_done(ret_file), also after an error. */
MUST_CHECK int cli_read_typed(const char *path, struct buf *ret_file, struct document **ret, struct err *err);
/* The same, but it refuses a policy's draft that would lose a signed comment. Release *ret also after that error. */
MUST_CHECK int cli_read_to_sign(const char *path, struct buf *ret_file, struct document **ret, struct err *err);

#endif
