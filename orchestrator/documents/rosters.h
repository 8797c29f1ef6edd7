/* rosters: the rosters that a client has known, so that receipts of their time can be judged by the keys of their time.
 *
 * STATE/rosters/VERSION-HASH.note: what roster.note was before it was replaced; at most ROSTERS_KEPT_MAX, the lowest
 * versions leave. HASH: 16 hex digits of SHA-256 of the text, since a root that replaces the roster's keys lets
 * versions begin anew. Nothing here is ever in force again. */
#ifndef ENFILADE_ORCHESTRATOR_ROSTERS_H
#define ENFILADE_ORCHESTRATOR_ROSTERS_H

#include "common/documents/shelf.h"

#define ROSTERS_DIRECTORY "rosters"
#define ROSTERS_KEPT_MAX 256

/* Copies STATE/roster.note, if there is one, to where it stays; called before another one takes its place. ERR_IO,
 * ERR_CONFIG, document_peek's. */
MUST_CHECK int rosters_keep(const char *state, struct err *err);

#endif
