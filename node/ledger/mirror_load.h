/* mirror_load: verifies a stored copy of another node's log.
 *
 * mirror_load (declared in mirror.h) verifies the tail at start, and mirror_scrub verifies the rest. */
#ifndef ENFILADE_NODE_LEDGER_MIRROR_LOAD_H
#define ENFILADE_NODE_LEDGER_MIRROR_LOAD_H

#include "node/ledger/lazy_verify.h"
#include "node/ledger/mirror.h"

/* Verifies the next `count` entries of the author's log, on any thread. The errors are those of mirror_load. After an
 * error, *io is undefined. */
MUST_CHECK int mirror_scrub(struct store *s, struct bytes author, uint64_t count, struct scrub_progress *io,
                            struct err *err);

#endif
