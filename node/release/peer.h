/* peer: what the documents in force say about the other end of a connection. They may change while it is open. */
#ifndef ENFILADE_NODE_PEER_H
#define ENFILADE_NODE_PEER_H

#include "node/release/visit.h"

bool peer_is_member(const struct shelf *shelf, const struct visit_peer *peer); /* an unrevoked node of the roster */
/* Was its certificate issued by a device CA of this root document, which may be NULL? */
bool peer_has_device_ca(const struct document *root, const struct visit_peer *peer);
/* ERR_REVOKED: its key is that of a revoked device. That holds also when status or inventory are no longer in force. */
MUST_CHECK int peer_check_revoked(const struct shelf *shelf, const struct visit_peer *peer, struct err *err);
/* A revoked device may read what any guest may of root, roster and status, and bring roots and statuses: they tell it
 * of its revocation, or lift it. */
bool peer_may_send_while_revoked(const struct message *m);

#endif
