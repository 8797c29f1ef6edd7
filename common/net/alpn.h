/* alpn: negotiates the protocol level (proto/level.h) through TLS ALPN names (RFC 7301) such as "enfilade/10".
 *
 * ALPN needs no extra round trip, and the handshake protects it against a downgrade. Levels that are too old are
 * negotiated too, so that the refusal can name the other side's release. */
#ifndef ENFILADE_NET_ALPN_H
#define ENFILADE_NET_ALPN_H

#include "common/base/bytes.h"
#include "common/base/err.h"

#define ALPN_OFFER_MAX 512u

/* Appends a client's offer, which lists every level up to that of this release. */
void alpn_offer(struct buf *out);
/* Returns the name of the highest known level in a client's offer, or an empty view. */
struct bytes alpn_choose(struct bytes offer);
/* Returns 1 for a name that is empty or unknown. */
unsigned alpn_level(struct bytes name);
/* Says which release `who` runs, whose level is too old, and that it needs an upgrade. Returns ERR_VERSION. */
int alpn_explain_older(const char *who, unsigned level, struct err *err);

#endif
