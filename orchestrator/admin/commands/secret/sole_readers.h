/* sole_readers: names everybody who alone could read the versions that a command has stored. It asks no node. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SOLE_READERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SOLE_READERS_H

#include "orchestrator/admin/analysis/access_findings.h"
#include "orchestrator/admin/commands/secret/put_version.h"

/* Adds the findings about a stored version. The former operators of its nodes are left to `secret show` and
 * `network status`, because the past rosters would take more rounds than the put itself. */
void sole_readers_add(struct access_findings *f, const struct put *p);
/* Writes one line, or nothing if nobody can. `deed` is like "read it". */
void sole_readers_write(const struct access_findings *f, const char *deed, struct buf *out);

#endif
