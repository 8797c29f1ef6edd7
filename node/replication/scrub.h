/* scrub: verifies in the background the log entries that were skipped at start (node/ledger/lazy_verify.h).
 *
 * Damage has the same effect as at start. If the node's own log is damaged, the node exits. If a copy is damaged, the
 * node stops extending and cosigning it. */
#ifndef ENFILADE_NODE_REPLICATION_SCRUB_H
#define ENFILADE_NODE_REPLICATION_SCRUB_H

#include <stdint.h>

struct mesh;

void scrub_tick(struct mesh *m);
bool scrub_is_running(const struct mesh *m);
uint64_t scrub_left(const struct mesh *m); /* entries still to verify; m may be NULL */
void scrub_done(struct mesh *m);

#endif
