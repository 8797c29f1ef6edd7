/* plan_record: keeps an old copy of a network file from undoing what others have changed.
 *
 * FILE.record lists the documents that FILE was exported from, has matched, or has planned. If it cannot be written,
 * these functions only warn. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_RECORD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_RECORD_H

#include "orchestrator/admin/commands/plan/plan_inside.h"

/* Call it after an export. If path is NULL, it updates the record of the file that stdout writes to, if there is one.
 */
void plan_record_export(const struct loader *live, const char *path);

/* Returns ERR_CONFIG if the change edits a document that the record does not know, and otherwise updates the record.
 * `c` is NULL if the network matches the file. A dry run only names such documents, and writes nothing. */
MUST_CHECK int plan_record_update(const struct planning *p, const struct change *c, struct err *err);

#endif
