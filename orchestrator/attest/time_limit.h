/* time_limit: limits how long an attester waits for a program or a service. */
#ifndef ENFILADE_ORCHESTRATOR_ATTEST_TIME_LIMIT_H
#define ENFILADE_ORCHESTRATOR_ATTEST_TIME_LIMIT_H

#include "common/base/err.h"
#include <stdatomic.h>
#include <stdint.h>

#define TIME_LIMIT_MS_DEFAULT TIME_LIMIT_MS_MAX
#define TIME_LIMIT_MS_MAX 27000 /* a visit waits CLIENT_EVIDENCE_MS for all its evidence */
#define TIME_LIMIT_TICK_MS 20   /* a waiting attester calls time_limit_check this often */

struct time_limit {
    uint64_t from_ms, span_ms;
    const atomic_bool *stop; /* NULL, or a flag that ends the wait early */
};
struct time_limit time_limit_start(uint64_t span_ms, const atomic_bool *stop);
uint64_t time_limit_used_ms(const struct time_limit *l);
MUST_CHECK int time_limit_check(const struct time_limit *l, struct err *err); /* ERR_DEADLINE */

#endif
