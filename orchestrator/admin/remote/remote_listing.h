/* remote_listing: what listing and fetching share. It is private to this directory; callers use remote_envelopes.h. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_LISTING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_LISTING_H

#include "orchestrator/admin/remote/remote_envelopes.h"

/* A node's bit in remote_envelope.holders. In a roster of more than 64 nodes, several share a bit, and are asked in
 * turn. */
static inline uint64_t remote_listing_bit(size_t node)
{
    return UINT64_C(1) << (node % 64);
}

#endif
