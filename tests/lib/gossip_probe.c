/* gossip_probe: includes the core's private header, whose short names would collide with those of the tests. */
#include "tests/lib/gossip_probe.h"
#include "node/gossip/inside.h"

bool gossip_is_ready(const struct gossip *g)
{
    return g->stage == STAGE_READY && !g->halted;
}
