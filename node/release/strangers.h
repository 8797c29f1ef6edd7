/* strangers: keeps peers without a device's certificate from filling the log. Pure.
 *
 * Each reason gets one line, so that a device with a wrong certificate shows beside a scanner. */
#ifndef ENFILADE_NODE_STRANGERS_H
#define ENFILADE_NODE_STRANGERS_H

#include <stdbool.h>
#include <stddef.h>

#define STRANGERS_REASONS_MAX 32u
#define STRANGERS_REASON_LEN 96u

struct strangers { /* zeroed once a minute */
    char reason[STRANGERS_REASONS_MAX][STRANGERS_REASON_LEN + 1];
    size_t reason_count;
    size_t unsaid; /* how many got no line */
};

/* May the log have a line? Reasons that differ only in numbers are the same. */
bool strangers_take_line(struct strangers *s, const char *reason);

#endif
