/* gossip_probe: lets tests read the gossip core's private state. */
#ifndef ENFILADE_TESTS_GOSSIP_PROBE_H
#define ENFILADE_TESTS_GOSSIP_PROBE_H

#include "node/gossip/gossip.h"

/* Returns true if the core has decided GOSSIP_READY and has not halted. */
bool gossip_is_ready(const struct gossip *g);

#endif
