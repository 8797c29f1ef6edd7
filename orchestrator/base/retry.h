/* retry: which failures may pass by themselves, and how long to pause before the next try. Pure. */
#ifndef ENFILADE_ORCHESTRATOR_RETRY_H
#define ENFILADE_ORCHESTRATOR_RETRY_H

#include <stdbool.h>
#include <stdint.h>

#define RETRY_FOREVER UINT64_MAX
#define RETRY_PAUSE_MIN_MS 500
#define RETRY_PAUSE_MAX_MS 30000

bool retry_is_transient(int code);
/* A tenth of the time spent so far, within the bounds above: what comes late is noticed soon, and a long outage costs
 * the nodes little. `chance` (any number) adds up to a quarter, so that hosts which boot together do not stay in step.
 * Never less than named_ms, a node's word. */
uint64_t retry_pause_ms(uint64_t spent_ms, uint64_t named_ms, uint64_t chance);
/* How long the next try may take: its deadline, but not beyond the wait. 0: there is no time for another. */
uint64_t retry_try_ms(uint64_t spent_ms, uint64_t wait_ms, uint64_t deadline_ms);

#endif
