/* scrub: recomputes, while the node serves, the entries that its start left out.
 *
 * node/ledger/lazy_verify.h says which these are. Damage has the consequences that it has at a start: the
 * own log ends the node, and a copy is neither extended nor cosigned any more. */
#ifndef ENFILADE_NODE_REPLICATION_SCRUB_H
#define ENFILADE_NODE_REPLICATION_SCRUB_H

#include <stdbool.h>
#include <stdint.h>

struct mesh;

void scrub_tick(struct mesh *m);
bool scrub_is_running(const struct mesh *m);
uint64_t scrub_left(const struct mesh *m); /* entries; m may be NULL */
void scrub_done(struct mesh *m);

#endif
