/* lifetime: says how long a document is valid, and recognises the lifetimes that nobody chose.
 *
 * Only the status expires, unless somebody chose a date. A document without an end states the last second of the year
 * 9999. Documents that releases up to 0.6 stored have a date that nobody chose. Nothing marks
 * such a date, so it is recognised by its distance from the time of issue. */
#ifndef ENFILADE_COMMON_DOCUMENTS_LIFETIME_H
#define ENFILADE_COMMON_DOCUMENTS_LIFETIME_H

#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/documents/policy_end.h"
#include "common/documents/secret_kind.h"

#define LIFETIME_ENDLESS SECRET_KIND_NEVER_MS /* both a lifetime and the expiry that it gives */
/* A policy that names a time zone lists that zone's offsets for its whole life, so it cannot be endless. */
#define LIFETIME_WITH_ZONES_MS (DAY_MS * 365 * 50)
#define LIFETIME_OLD_NETWORK_MS (425 * DAY_MS) /* of a root, roster or inventory */
#define LIFETIME_OLD_SECRET_MS (3650 * DAY_MS) /* of a policy, a version of a secret or a node's identity */

static inline uint64_t lifetime_end_ms(uint64_t issued_ms, uint64_t lifetime_ms)
{
    return min_u64(issued_ms + lifetime_ms, LIFETIME_ENDLESS);
}

/* Returns the lifetime that the next version keeps. */
static inline uint64_t lifetime_of(const struct document *d)
{
    const uint64_t span_ms = d->expires_ms - d->issued_ms;
    const bool is_longest = d->type == DOCUMENT_POLICY && span_ms == LIFETIME_WITH_ZONES_MS;
    return is_longest || d->expires_ms >= LIFETIME_ENDLESS ? LIFETIME_ENDLESS : span_ms;
}

static inline bool lifetime_is_old_default(const struct document *d)
{
    if (d->type == DOCUMENT_ROOT || d->type == DOCUMENT_ROSTER || d->type == DOCUMENT_INVENTORY)
        return lifetime_of(d) == LIFETIME_OLD_NETWORK_MS;
    return lifetime_of(d) == LIFETIME_OLD_SECRET_MS && policy_end_ms(d) == 0;
}

/* Returns the lifetime after a renewal in a connected network, which removes a date that nobody chose. */
static inline uint64_t lifetime_renewed(const struct document *d)
{
    return lifetime_is_old_default(d) ? LIFETIME_ENDLESS : lifetime_of(d);
}

#endif
