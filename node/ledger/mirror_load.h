/* mirror_load: a copy is recomputed: its tail by mirror_load (mirror.h), the rest by mirror_scrub. */
#ifndef ENFILADE_NODE_LEDGER_MIRROR_LOAD_H
#define ENFILADE_NODE_LEDGER_MIRROR_LOAD_H

#include "node/ledger/lazy_verify.h"
#include "node/ledger/mirror.h"

/* The next `count` entries of author's log, with mirror_load's errors; any thread. *io is of no use
 * after an error. */
MUST_CHECK int mirror_scrub(struct store *s, struct bytes author, uint64_t count, struct scrub_progress *io,
                            struct err *err);

#endif
