/* hello: proves which member of the roster is calling, and gives it a session.
 *
 * The TLS handshake has already authenticated the caller. Release 0.11 requires this exchange all the same.
 *
 *   GossipHello{network, node, to}            ->
 *                                             <-  GossipNonce{32 random bytes}
 *   GossipProof{nonce, leaf, signature}       ->      signature: ECDSA P-256 with SHA-256, DER, by the leaf's
 *                                                     key, over the 32 bytes TH("hello", network, node, to, nonce)
 *                                             <-  GossipSession{16 random bytes}
 *
 * The leaf must be issued by the identity certificate that the roster has for `node`, and in its time. The caller knows
 * whom it called, because its TLS trusts that identity alone; `to` keeps a node from passing a proof on to another. The
 * session's number is a bearer token: it counts on any connection to this node, and only TLS keeps it from others; it
 * ends with the roster or when newer ones take its place. Sessions and nonces are bounded: one nonce per node is
 * open at a time, HELLO_SESSIONS_PER_NODE sessions, the oldest leaves. Pure but for randomness. */
#ifndef ENFILADE_NODE_CARRIER_HELLO_H
#define ENFILADE_NODE_CARRIER_HELLO_H

#include "common/base/rng.h"
#include "common/documents/document.h"
#include "proto/message.h"

#define HELLO_SESSION_LEN 16
#define HELLO_SESSIONS_PER_NODE 4u
#define HELLO_NONCE_MS 10000u

struct hello; /* the listener's table */
MUST_CHECK int hello_new(const char *network, const char *me, struct rng rng, struct hello **ret);
void hello_free(struct hello *h);
/* roster: in force. Sessions of nodes that are not in it, or whose identity changed, end. */
void hello_roster(struct hello *h, const struct document *roster);
/* m: GOSSIP_HELLO or GOSSIP_PROOF; *ret_answer is what goes back (views live until the next call). ERR_IDENTITY,
 * ERR_NONCE, ERR_EXPIRED, ERR_SIGNATURE, ERR_CONFIG (another network, or not meant for this node). */
MUST_CHECK int hello_answer(struct hello *h, const struct document *roster, const struct message *m, uint64_t now_ms,
                            struct message *ret_answer, struct err *err);
/* The node whose session it is, or NULL. */
const char *hello_who(const struct hello *h, struct bytes session);
/* The caller's proof. key: EVP_PKEY of the leaf. */
MUST_CHECK int hello_prove(const char *network, const char *me, const char *to, struct bytes nonce,
                           struct bytes leaf_der, void *key, struct buf *ret_signature, struct err *err);

#endif
