/* alpn: levels (proto/level.h) as names of TLS's protocol negotiation, RFC 7301: "enfilade/2".
 *
 * It costs no round trip, the handshake protects it against a downgrade, and release 0.1, which
 * refuses every unknown field and message, ignores it. */
#ifndef ENFILADE_NET_ALPN_H
#define ENFILADE_NET_ALPN_H

#include "common/base/bytes.h"

#define ALPN_OFFER_MAX 512u

/* Appends a client's list: each level that this release reads. */
void alpn_offer(struct buf *out);
/* The name of the highest level in a client's list that this release reads; empty: none. */
struct bytes alpn_choose(struct bytes offer);
/* LEVEL_FIRST for anything that names none of ours. */
unsigned alpn_level(struct bytes name);

#endif
