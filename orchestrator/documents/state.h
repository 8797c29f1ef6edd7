/* state: saves the newest documents that a client accepted, so that a restart cannot roll them back. */
#ifndef ENFILADE_ORCHESTRATOR_STATE_H
#define ENFILADE_ORCHESTRATOR_STATE_H

#include "common/documents/shelf.h"

/* Saves a document that the shelf just accepted, unless it is already saved, is not the newest, or is a chain. A
 * roster that it replaces is archived, because receipts may still need it (rosters.h). ERR_IO, ERR_TOO_LONG. */
MUST_CHECK int state_save(const char *folder, const struct shelf *shelf, const struct document *doc, struct err *err);
/* The shelf also accepts older generations and policy versions. They must not overwrite the newest. */
bool state_is_newest(const struct shelf *s, const struct document *doc);

#endif
