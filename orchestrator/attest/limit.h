/* limit: how long an attester may wait for a program or a service. */
#ifndef ENFILADE_ATTEST_LIMIT_H
#define ENFILADE_ATTEST_LIMIT_H

#include "common/base/err.h"
#include <stdatomic.h>
#include <stdint.h>

#define LIMIT_MS_DEFAULT 8000
#define LIMIT_MS_MAX 9000 /* a visit waits CLIENT_EVIDENCE_MS for all its evidence */
#define LIMIT_TICK_MS 20  /* who waits calls limit_check this often */

struct time_limit {
    uint64_t from_ms, span_ms;
    const atomic_bool *stop; /* NULL, or what ends it early */
};
struct time_limit limit_start(uint64_t span_ms, const atomic_bool *stop);
uint64_t limit_used_ms(const struct time_limit *l);
MUST_CHECK int limit_check(const struct time_limit *l, struct err *err); /* ERR_DEADLINE */

#endif
