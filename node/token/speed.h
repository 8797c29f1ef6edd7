/* speed: measures how long a token takes for one request, and derives timeouts from that. It reads no clock.
 *
 * A request's time runs from the moment when it was sent, or when the request before it was answered. Waiting in the
 * queue therefore does not count. A release's time runs from the moment when a worker became free for it. */
#ifndef ENFILADE_NODE_TOKEN_SPEED_H
#define ENFILADE_NODE_TOKEN_SPEED_H

#include "proto/message.h"

#define SPEED_MARGIN 4u            /* a request may take this many times as long as measured: workers share a device */
#define SPEED_SAMPLE_MAX_MS 60000u /* longer times count as this */

enum speed_kind { SPEED_RELEASE, SPEED_SIGNATURE, SPEED_OTHER, SPEED_KIND_COUNT };

struct speed { /* Initialize it with zeros. */
    struct speed_estimate {
        uint64_t last_ms, usual_ms; /* 0 before the first measurement */
    } of[SPEED_KIND_COUNT];
};

/* Records that an answer of this type took took_ms. */
void speed_add(struct speed *s, enum message_type reply, uint64_t took_ms);
/* Returns how long the slowest kind of request usually takes, or 0 if nothing has been measured. */
uint64_t speed_request_ms(const struct speed *s);
/* Returns the time after which a request has failed. It is least_ms on a fast token. */
uint64_t speed_timeout_ms(const struct speed *s, uint64_t least_ms);

#endif
