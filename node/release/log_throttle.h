/* log_throttle: keeps peers without a device's certificate from filling the log. Pure.
 *
 * Each reason gets one line, so that a device with a wrong certificate shows beside a scanner. */
#ifndef ENFILADE_NODE_RELEASE_LOG_THROTTLE_H
#define ENFILADE_NODE_RELEASE_LOG_THROTTLE_H

#include <stdbool.h>
#include <stddef.h>

#define LOG_THROTTLE_REASONS_MAX 32u
#define LOG_THROTTLE_REASON_LEN 96u

struct log_throttle { /* zeroed once a minute */
    char reason[LOG_THROTTLE_REASONS_MAX][LOG_THROTTLE_REASON_LEN + 1];
    size_t reason_count;
    size_t suppressed; /* how many got no line */
};

/* May the log have a line? Reasons that differ only in numbers are the same. */
bool log_throttle_allows(struct log_throttle *s, const char *reason);

#endif
