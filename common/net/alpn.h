/* alpn: negotiates the protocol level (proto/level.h) through TLS ALPN names (RFC 7301) such as "enfilade/2".
 *
 * ALPN needs no extra round trip, and the handshake protects it against a downgrade. Release 0.1 ignores it, whereas it
 * refuses every unknown field and message. */
#ifndef ENFILADE_NET_ALPN_H
#define ENFILADE_NET_ALPN_H

#include "common/base/bytes.h"

#define ALPN_OFFER_MAX 512u

/* Appends a client's offer, which lists every level that this release supports. */
void alpn_offer(struct buf *out);
/* Returns the name of the highest supported level in a client's offer, or an empty view. */
struct bytes alpn_choose(struct bytes offer);
/* Returns LEVEL_FIRST for a name that is empty or unknown. */
unsigned alpn_level(struct bytes name);

#endif
