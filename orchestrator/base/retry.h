/* retry: decides which failures are temporary, and how long to wait before a retry. It does no I/O. */
#ifndef ENFILADE_ORCHESTRATOR_RETRY_H
#define ENFILADE_ORCHESTRATOR_RETRY_H

#include <stdint.h>

#define RETRY_FOREVER UINT64_MAX
#define RETRY_PAUSE_MIN_MS 500
#define RETRY_PAUSE_MAX_MS 30000
#define RETRY_BUSY_TEXT "the nodes are busy" RETRY_WAIT_TEXT
#define RETRY_SLOW_TEXT "this machine's attester is slow, or other programs are using it" RETRY_WAIT_TEXT
#define RETRY_WAIT_TEXT " (the wait ends after an hour, or as --wait says)"

bool retry_is_transient(int code);
/* Returns a tenth of the time spent so far, within the bounds above. A short outage is thus noticed soon, and a long
 * one puts little load on the nodes. `chance` is any number and adds up to 25% of jitter, so that hosts that boot
 * together do not retry together. The result is at least named_ms, the delay that a node asked for. */
uint64_t retry_pause_ms(uint64_t spent_ms, uint64_t named_ms, uint64_t chance);
/* The time allowed for the next attempt: its deadline, limited by the rest of the wait. Returns 0 if there is no
 * time for another attempt. */
uint64_t retry_try_ms(uint64_t spent_ms, uint64_t wait_ms, uint64_t deadline_ms);

#endif
