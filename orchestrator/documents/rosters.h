/* rosters: archives a client's earlier rosters, so that an old receipt can be verified with the keys of its time.
 *
 * Before STATE/roster.note is replaced, it is copied to STATE/rosters/VERSION-HASH.note. HASH is the first 16 hex
 * digits of the SHA-256 of its text. It is needed because versions may start again after a root has replaced the
 * roster's keys. Beyond ROSTERS_KEPT_MAX files, the lowest versions are deleted. An archived roster never comes into
 * force again. */
#ifndef ENFILADE_ORCHESTRATOR_ROSTERS_H
#define ENFILADE_ORCHESTRATOR_ROSTERS_H

#include "common/documents/shelf.h"

#define ROSTERS_DIRECTORY "rosters"
#define ROSTERS_KEPT_MAX 256

/* Copies STATE/roster.note into the archive, if it exists. Call it before replacing that file. Errors: ERR_IO,
 * ERR_CONFIG, and those of document_peek. */
MUST_CHECK int rosters_keep(const char *state, struct err *err);

#endif
