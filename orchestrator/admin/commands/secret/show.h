/* show: what `enfilade secret show` prints about the versions that open, before the list of all versions. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SHOW_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SHOW_H

#include "orchestrator/admin/remote/remote_secret.h"
#include "orchestrator/cli/json.h"

/* The secret must have a current version. Appends text to `out`, or keys to the open object if j is not NULL. It
 * synchronises the remote again. Errors: ERR_FULL, and those of survey_nodes_take. */
MUST_CHECK int show_write(struct remote *r, const struct remote_secret *secret, bool is_full, struct json *j,
                          struct buf *out, struct err *err);

/* Adds the key `stages`, which `secret put` prints too. */
void show_write_stages(const struct envelope *e, struct json *j);

#endif
