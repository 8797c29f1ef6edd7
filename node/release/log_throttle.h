/* log_throttle: keeps unauthenticated peers from flooding the log.
 *
 * Each distinct reason is logged once a minute, so that a device with a wrong certificate is still visible during a
 * port scan. The caller does the logging. */
#ifndef ENFILADE_NODE_RELEASE_LOG_THROTTLE_H
#define ENFILADE_NODE_RELEASE_LOG_THROTTLE_H

#include <stddef.h>

#define LOG_THROTTLE_REASONS_MAX 32u
#define LOG_THROTTLE_REASON_LEN 96u

struct log_throttle { /* the caller zeroes it once a minute */
    char reason[LOG_THROTTLE_REASONS_MAX][LOG_THROTTLE_REASON_LEN + 1];
    size_t reason_count;
    size_t suppressed; /* messages that were not logged */
};

/* Returns true if a message with this reason may be logged. Reasons that differ only in digits count as the same. */
bool log_throttle_allows(struct log_throttle *s, const char *reason);

#endif
