/* versions_inside: the step that versions_each repeats for each owner whose layouts are wanted. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_INSIDE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_INSIDE_H

#include "orchestrator/admin/versions/versions.h"

/* Like versions_each, but it ignores wants_layout. */
MUST_CHECK int versions_read(const struct versions_query *q, versions_visit visit, void *arg, struct err *err);

#endif
