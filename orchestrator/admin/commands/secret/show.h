/* show: what `enfilade secret show` prints about the current version, after the list of versions. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SHOW_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SHOW_H

#include "orchestrator/admin/remote/remote.h"
#include "orchestrator/cli/json.h"

/* Appends text to `out`, or keys to the open object if j is not NULL. Errors: ERR_DOCUMENTS, ERR_NOMEM, ERR_FULL. */
MUST_CHECK int show_write(struct remote *r, const struct document *envelope, struct json *j, struct buf *out,
                          struct err *err);

#endif
